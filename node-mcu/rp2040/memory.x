/* W5500-EVB-Pico: 2 MiB of flash. The last six sectors of 4 KiB hold the settings and the node's state (main.rs). */
MEMORY
{
  BOOT2 : ORIGIN = 0x10000000, LENGTH = 0x100
  FLASH : ORIGIN = 0x10000100, LENGTH = 2048K - 0x100 - 24K
  RAM   : ORIGIN = 0x20000000, LENGTH = 256K
}
