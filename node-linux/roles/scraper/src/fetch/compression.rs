//! Decompresses bodies, up to a limit.

use std::io::{self, BufRead, BufReader, Read};

use flate2::{
    CrcReader,
    bufread::{DeflateDecoder, GzDecoder, ZlibDecoder},
};
use ruzstd::decoding::{FrameDecoder, StreamingDecoder};

use crate::memory::PAGE_SIZE_MAX;

/// The header Accept-Encoding.
pub(super) const CODINGS: &str = "gzip, deflate, br, zstd";

/// Most codings of one body.
const LAYERS_MAX: usize = 3;

/// Largest window of zstd in HTTP, in bytes (RFC 9659).
const ZSTD_WINDOW_MAX: u64 = 8 * 1024 * 1024;

/// The first seven bits of an extension of Brotli with windows of up to 1 GiB, which the decoder would accept.
const BROTLI_LARGE_WINDOW: u8 = 0x11;

/// The first bytes of a member of gzip (RFC 1952, 2.3.1).
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Undoes the codings of a header Content-Encoding. Returns at most `size_max` bytes, and whether there are more.
pub(crate) fn decompress(codings: &str, body: &[u8], size_max: usize) -> io::Result<(Vec<u8>, bool)> {
    let mut plain = Vec::new();
    open(codings, body)?.take(size_max as u64 + 1).read_to_end(&mut plain)?;
    let is_longer = plain.len() > size_max;
    plain.truncate(size_max);
    Ok((plain, is_longer))
}

/// Returns a reader that undoes the codings of a header Content-Encoding.
///
/// Unknown codings are ignored, as in browsers, because servers put `none` or `utf-8` there.
pub(crate) fn open<'a>(codings: &str, body: &'a [u8]) -> io::Result<Box<dyn Read + 'a>> {
    if codings.split(',').count() > LAYERS_MAX {
        return Err(io::Error::other(format!("more than {LAYERS_MAX} codings")));
    }
    let mut reader: Box<dyn Read> = Box::new(body);
    let mut is_decoded = false;
    for coding in codings.rsplit(',').map(|coding| coding.trim().to_ascii_lowercase()) {
        if !matches!(coding.as_str(), "gzip" | "x-gzip" | "deflate" | "br" | "zstd") {
            continue;
        }
        // One decoder after the other, so that their windows do not add up.
        if std::mem::replace(&mut is_decoded, true) {
            let mut packed = Vec::new();
            if reader.take(PAGE_SIZE_MAX as u64 + 1).read_to_end(&mut packed)? > PAGE_SIZE_MAX {
                return Err(io::Error::other(format!("an inner coding has more than {PAGE_SIZE_MAX} bytes")));
            }
            // A server and its application may both announce the one gzip that there is.
            let is_announced_twice = coding.ends_with("gzip") && !packed.starts_with(&GZIP_MAGIC);
            reader = Box::new(io::Cursor::new(packed));
            if is_announced_twice {
                continue;
            }
        }
        reader = decoder(&coding, BufReader::new(reader))?;
    }
    Ok(reader)
}

fn decoder<'a>(coding: &str, mut input: impl BufRead + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let start = input.fill_buf()?;
    Ok(match coding {
        _ if start.is_empty() => Box::new(input),
        "deflate" if has_zlib_header(start) => Box::new(ZlibDecoder::new(input)),
        "deflate" => Box::new(DeflateDecoder::new(input)),
        "br" if start.first().is_some_and(|byte| byte & 0x7f == BROTLI_LARGE_WINDOW) => {
            return Err(io::Error::other("its window is larger than the 16 MiB of Brotli (RFC 7932)"));
        }
        "br" => Box::new(brotli_decompressor::Decompressor::new(input, 4096)),
        "zstd" => Box::new(ZstdFrames(Some(zstd_frame(input)?))),
        _ => Box::new(GzipMembers::new(input)?),
    })
}

/// Reads one member of gzip after the other.
///
/// Unlike flate2's decoder, it ignores other bytes after them, such as the comment of a cache, and accepts complete data
/// without a trailer. Browsers do both.
pub(super) struct GzipMembers<R>(Option<CrcReader<DeflateDecoder<R>>>);

impl<R: BufRead> GzipMembers<R> {
    pub(super) fn new(input: R) -> io::Result<Self> {
        let after_header = GzDecoder::new(input);
        if after_header.header().is_none() {
            return Err(io::Error::other("invalid gzip header"));
        }
        Ok(Self(Some(CrcReader::new(DeflateDecoder::new(after_header.into_inner())))))
    }

    /// Checks the trailer of the member that has ended, and begins the next one, if there is one.
    fn advance(&mut self) -> io::Result<()> {
        let Some(member) = self.0.take() else { return Ok(()) };
        let expected = [member.crc().sum(), member.crc().amount()].map(u32::to_le_bytes).concat();
        let mut input = member.into_inner().into_inner();
        let mut trailer = Vec::new();
        input.by_ref().take(expected.len() as u64).read_to_end(&mut trailer)?;
        if !expected.starts_with(&trailer) {
            return Err(io::Error::other("the checksum of gzip does not match"));
        }

        // The buffer may end after the first byte of a member.
        let rest = input.fill_buf()?;
        if !rest.is_empty() && rest.iter().zip(GZIP_MAGIC).all(|(byte, magic)| *byte == magic) {
            *self = Self::new(input)?;
        }
        Ok(())
    }
}

impl<R: BufRead> Read for GzipMembers<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let length = member.read(buffer)?;
            if length > 0 || buffer.is_empty() {
                return Ok(length);
            }
            self.advance()?;
        }
        Ok(0)
    }
}

/// Reads one frame of zstd after the other.
struct ZstdFrames<R: BufRead>(Option<StreamingDecoder<R, FrameDecoder>>);

impl<R: BufRead> Read for ZstdFrames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(frame) = &mut self.0 {
            let length = frame.read(buffer)?;
            if length > 0 || buffer.is_empty() || frame.get_mut().fill_buf()?.is_empty() {
                return Ok(length);
            }
            self.0 = self.0.take().map(StreamingDecoder::into_inner).map(zstd_frame).transpose()?;
        }
        Ok(0)
    }
}

fn zstd_frame<R: Read>(input: R) -> io::Result<StreamingDecoder<R, FrameDecoder>> {
    StreamingDecoder::new_with_max_window_size(input, ZSTD_WINDOW_MAX).map_err(io::Error::other)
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
        let plain = text.as_slice();
        let level = Compression::fast();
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
            assert_eq!(decompress(codings, &body, 1000).unwrap(), (text.clone(), false), "{codings}");
            assert_eq!(decompress(codings, &body, 999).unwrap(), (text[..999].to_vec(), true), "{codings}");
            assert!(decompress(codings, &body[..body.len() / 3], 1000).is_err(), "{codings}, cut off");
        }
        assert_eq!(decompress("utf-8", &text, 1000).unwrap(), (text, false));
    }

    #[test]
    fn bytes_after_the_compressed_data_are_ignored() {
        let text = [b'a'; 1000];
        for (coding, body) in [
            ("gzip", all(read::GzEncoder::new(&text[..500], Compression::fast())).repeat(2)),
            ("deflate", all(read::ZlibEncoder::new(&text[..], Compression::fast()))),
            ("br", hex::decode("1be703f825c2a2b1402034").unwrap()),
        ] {
            for rest in ["\n", "\0\0\0\0", "<!-- cached in 0.2 s -->"] {
                let body = [&body, rest.as_bytes()].concat();
                assert_eq!(decompress(coding, &body, 2000).unwrap().0, text, "{coding} {rest:?}");
            }
        }
    }

    #[test]
    fn gzip_may_lack_its_trailer_but_no_data_and_must_match_its_checksum() {
        let mut body = all(read::GzEncoder::new(&b"Lamp, 49.90 EUR"[..], Compression::fast()));
        let trailer_at = body.len() - 8;
        for length in 1..=body.len() {
            assert_eq!(decompress("gzip", &body[..length], 100).is_ok(), length >= trailer_at, "{length}");
        }
        body[trailer_at] ^= 1;
        assert!(decompress("gzip", &body, 100).is_err());
    }

    #[test]
    fn a_window_that_http_does_not_allow_is_refused() {
        // Empty streams: Brotli with windows of 16 MiB and 1 GiB, and zstd with 8 and 16 MiB.
        for (coding, allowed, larger) in [("br", "3f", "11de"), ("zstd", "28b52ffd0068010000", "28b52ffd0070010000")] {
            let is_read = |body| decompress(coding, &hex::decode(body).unwrap(), 1000).is_ok();
            assert_eq!((is_read(allowed), is_read(larger)), (true, false), "{coding}");
        }
    }
}
