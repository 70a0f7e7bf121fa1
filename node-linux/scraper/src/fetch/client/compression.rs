//! Decompresses bodies, up to a limit.

use std::io::{self, Read};

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use ruzstd::decoding::StreamingDecoder;

/// The header Accept-Encoding.
pub(super) const CODINGS: &str = "gzip, deflate, br, zstd";

/// Most codings of one body.
const LAYERS_MAX: usize = 3;

/// Largest window of zstd in HTTP, in bytes (RFC 9659).
const ZSTD_WINDOW_MAX: u64 = 8 * 1024 * 1024;

/// Undoes the codings of a header Content-Encoding. Returns at most `size_max` bytes, and whether there are more.
///
/// Unknown codings are ignored, as in browsers, because servers put `none` or `utf-8` there.
pub(crate) fn decompress(codings: &str, mut body: Vec<u8>, size_max: usize) -> io::Result<(Vec<u8>, bool)> {
    if codings.split(',').count() > LAYERS_MAX {
        return Err(io::Error::other(format!("more than {LAYERS_MAX} codings")));
    }
    for coding in codings.rsplit(',') {
        let mut plain = Vec::new();
        let mut input = body.as_slice();
        let mut append = |decoder: &mut dyn Read| {
            decoder.take((size_max + 1 - plain.len()) as u64).read_to_end(&mut plain)?;
            io::Result::Ok(plain.len() <= size_max)
        };
        let fits = match coding.trim().to_ascii_lowercase().as_str() {
            _ if input.is_empty() => break,
            "gzip" | "x-gzip" => append(&mut MultiGzDecoder::new(input))?,
            "deflate" if has_zlib_header(input) => append(&mut ZlibDecoder::new(input))?,
            "deflate" => append(&mut DeflateDecoder::new(input))?,
            "br" => append(&mut brotli_decompressor::Decompressor::new(input, 4096))?,
            "zstd" => loop {
                let frame = StreamingDecoder::new_with_max_window_size(&mut input, ZSTD_WINDOW_MAX);
                let fits = append(&mut frame.map_err(io::Error::other)?)?;
                if !fits || input.is_empty() {
                    break fits;
                }
            },
            _ => continue,
        };
        body = plain;
        if !fits {
            body.truncate(size_max);
            return Ok((body, true));
        }
    }
    Ok((body, false))
}

/// Returns whether the data begin as RFC 1950 demands. Some servers send the bare stream instead.
fn has_zlib_header(data: &[u8]) -> bool {
    matches!(*data, [method, flags, ..] if method & 0x0f == 8 && u16::from_be_bytes([method, flags]).is_multiple_of(31))
}

#[cfg(test)]
mod tests {
    use flate2::{Compression, read};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn all(mut reader: impl Read) -> Vec<u8> {
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn every_coding_is_undone_up_to_the_limit() {
        let text = "a".repeat(1000).into_bytes();
        let (plain, level) = (text.as_slice(), Compression::fast());
        let gzip = all(read::GzEncoder::new(plain, level));
        let half = compress_to_vec(&plain[..500], CompressionLevel::Fastest);
        for (codings, body) in [
            ("gzip", gzip.clone()),
            ("deflate", all(read::ZlibEncoder::new(plain, level))),
            ("Deflate", all(read::DeflateEncoder::new(plain, level))),
            ("br", hex::decode("1be703f825c2a2b1402034").unwrap()),
            ("zstd", half.repeat(2)),
            ("gzip, zstd", compress_to_vec(gzip.as_slice(), CompressionLevel::Fastest)),
        ] {
            assert_eq!(decompress(codings, body.clone(), 1000).unwrap(), (text.clone(), false), "{codings}");
            assert_eq!(decompress(codings, body.clone(), 999).unwrap(), (text[..999].to_vec(), true), "{codings}");
            assert!(decompress(codings, body[..body.len() / 3].to_vec(), 1000).is_err(), "{codings}, cut off");
        }
        assert_eq!(decompress("utf-8", text.clone(), 1000).unwrap(), (text, false));
    }
}
