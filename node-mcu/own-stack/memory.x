/* Nucleo-F429ZI: 2 MiB of flash in two banks, 192 KiB of RAM. The program is in the first bank. The node's state and
   its id and key are in the second, so that the processor runs on while a sector is erased (main.rs). */
MEMORY
{
  FLASH : ORIGIN = 0x08000000, LENGTH = 1024K
  RAM   : ORIGIN = 0x20000000, LENGTH = 192K
}
