/* nRF52840 without SoftDevice or bootloader. The last 18 pages of 4 KiB hold the settings and the state (main.rs). */
MEMORY
{
  FLASH : ORIGIN = 0x00000000, LENGTH = 1024K - 72K
  RAM   : ORIGIN = 0x20000000, LENGTH = 256K
}
