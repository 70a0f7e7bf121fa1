//! Reads the flash of releases 0.0 and 0.1: a map of `sequential-storage` 8, with the state under the key 0.
//!
//! That library cannot do it: it repairs while it reads, and after a torn erasure it overlooks the state. The first
//! word of its pages in use is zero, and so is the last word of a full one. Items lie between them, in the order of
//! their writing. Each has a checksum of its data, a length, and a checksum of the length; then follow key and state.

use crc::{Algorithm, Crc, NoTable};
use embedded_storage_async::nor_flash::NorFlash;

use crate::{
    capacity::State,
    pages::{Buffer, Pages},
    storage::{RECORD_SIZE, StorageError, decode},
};

const HEADER_SIZE: usize = 8;
const KEY: u8 = 0;

/// CRC-32C with another initial value.
const DATA_CHECKSUM: Crc<u32, NoTable> =
    Crc::<u32, NoTable>::new(&Algorithm { init: 0x7777_7777, ..crc::CRC_32_ISCSI });
const LENGTH_CHECKSUM: Crc<u16, NoTable> =
    Crc::<u16, NoTable>::new(&Algorithm { poly: 0x7458, ..crc::CRC_16_IBM_SDLC });

/// The intact items of a page.
#[derive(Clone, Copy)]
struct Items {
    /// The address of the last one.
    last: u32,
    count: u32,
    /// The page holds nothing else: it is neither full nor damaged.
    is_clean: bool,
}

/// Returns the latest state and its page.
///
/// The last item of each page is a candidate. These criteria decide, in this order:
///
/// 1. The next page is empty, as the library keeps it after the latest state. A loss of power can leave several such pages or
///    none.
/// 2. The state has made the most progress: by its boot, its term, its vote, and the version of its document.
/// 3. The page was begun last: it is neither full nor damaged, and has the fewest items.
pub(crate) async fn latest<F: NorFlash>(
    pages: &mut Pages<F>,
    buffer: &mut Buffer<RECORD_SIZE>,
) -> Result<Option<(u32, State)>, StorageError<F::Error>> {
    let mut latest = None;
    let mut next = scan(pages, pages.first(), buffer).await?;
    for page in pages.all().rev() {
        let items = scan(pages, page, buffer).await?;
        let is_before_empty = core::mem::replace(&mut next, items).is_none();
        let Some(Items { last, count, is_clean }) = items else { continue };
        let state = decode(read_item(pages, last, page, buffer).await?.ok_or(StorageError::Unreadable)?)?;
        let progress = (state.boot(), state.term(), state.vote().is_some(), state.document().version());
        let rank = (is_before_empty, progress, is_clean, core::cmp::Reverse(count));
        if latest.as_ref().is_none_or(|(best, _, _)| rank > *best) {
            latest = Some((rank, page, state));
        }
    }
    Ok(latest.map(|(_, page, state)| (page, state)))
}

/// Returns the address up to which the library's first save has written, if a loss of power has ended it.
pub(crate) async fn end_of_torn_first_save<F: NorFlash>(
    pages: &mut Pages<F>,
    buffer: &mut Buffer<RECORD_SIZE>,
) -> Result<u32, StorageError<F::Error>> {
    let (page, word) = (pages.first(), Pages::<F>::CHIP_WORD);
    let mut size = word;
    if pages.read(page, word, buffer).await?.iter().all(|byte| *byte == 0) {
        let header = read_header(pages, page + word as u32, buffer).await?;
        size += item_size::<F>(header.map_or(0, |(_, length)| length)) as usize;
    }
    Ok(page + Pages::<F>::padded(size))
}

async fn scan<F: NorFlash>(
    pages: &mut Pages<F>,
    page: u32,
    buffer: &mut Buffer<RECORD_SIZE>,
) -> Result<Option<Items>, StorageError<F::Error>> {
    let word = Pages::<F>::CHIP_WORD as u32;
    // The library takes a page for empty if fewer than four bits of its marker are zero.
    if pages.read(page, F::READ_SIZE, buffer).await?.iter().map(|byte| byte.count_zeros()).sum::<u32>() < 4 {
        return Ok(None);
    }
    let (mut items, mut address) = (Items { last: page, count: 0, is_clean: true }, page + word);
    let end = pages.end_of_data(page..page + Pages::<F>::SIZE).await?;
    while address < end {
        if let Some(state) = read_item(pages, address, page, buffer).await? {
            items = Items { last: address, count: items.count + 1, ..items };
            address += item_size::<F>(1 + state.len());
        } else {
            // `end` is rounded up.
            items.is_clean &= Pages::<F>::padded(address as usize) >= end;
            address += word;
        }
    }
    Ok((items.count > 0).then_some(items))
}

/// Returns the encoded state of an intact item.
async fn read_item<'b, F: NorFlash>(
    pages: &mut Pages<F>,
    address: u32,
    page: u32,
    buffer: &'b mut Buffer<RECORD_SIZE>,
) -> Result<Option<&'b [u8]>, StorageError<F::Error>> {
    let fits = |length| address + item_size::<F>(length) <= page + Pages::<F>::SIZE;
    let header = if fits(0) { read_header(pages, address, buffer).await? } else { None };
    let Some((checksum, length)) = header.filter(|(_, length)| fits(*length)) else { return Ok(None) };
    let data = pages.read(address + item_size::<F>(0), length, buffer).await?;
    // The library avoids a first byte that looks erased or cleared.
    let sum = DATA_CHECKSUM.checksum(data);
    let sum = if matches!(sum & 0xff, 0 | 0xff) { sum ^ 1 } else { sum };
    Ok(data.strip_prefix(&[KEY]).filter(|_| sum == checksum))
}

/// Returns the checksum and the length of an item's data.
async fn read_header<F: NorFlash>(
    pages: &mut Pages<F>,
    address: u32,
    buffer: &mut Buffer<RECORD_SIZE>,
) -> Result<Option<(u32, usize)>, StorageError<F::Error>> {
    let &[a, b, c, d, low, high, sum_low, sum_high] = pages.read(address, HEADER_SIZE, buffer).await? else {
        return Ok(None);
    };
    let length = usize::from(u16::from_le_bytes([low, high]));
    let is_intact = LENGTH_CHECKSUM.checksum(&[low, high]).min(0xfffe) == u16::from_le_bytes([sum_low, sum_high]);
    Ok((is_intact && (1..=RECORD_SIZE).contains(&length)).then_some((u32::from_le_bytes([a, b, c, d]), length)))
}

const fn item_size<F: NorFlash>(length: usize) -> u32 {
    (HEADER_SIZE.next_multiple_of(Pages::<F>::CHIP_WORD) + length.next_multiple_of(Pages::<F>::CHIP_WORD)) as u32
}
