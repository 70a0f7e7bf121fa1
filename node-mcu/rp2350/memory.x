/* W5500-EVB-Pico2: 2 MiB of flash. The last seven sectors of 4 KiB are settings, state and a spare one (main.rs). */
MEMORY
{
  FLASH : ORIGIN = 0x10000000, LENGTH = 2048K - 28K
  RAM   : ORIGIN = 0x20000000, LENGTH = 512K
}

/* The boot ROM starts only images that have this block in their first 4 KiB (data sheet, section 5.9.5). */
SECTIONS
{
  .start_block : ALIGN(4) { KEEP(*(.start_block)) } > FLASH
} INSERT AFTER .vector_table;

_stext = ALIGN(ADDR(.start_block) + SIZEOF(.start_block), 8);
