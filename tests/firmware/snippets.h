// The functions that the snippets of symphony.h and docs/own-firmware.md leave to the reader.

#include "examples/pump/board.h"

uint16_t my_id(void);
uint32_t my_milliseconds(void);
uint64_t my_now_us(void);
uint64_t my_random(void);
void my_read_secret(uint8_t *secret);
void my_halt(const char *text);
void my_sleep_unless_a_datagram_arrives(uint64_t wait_us);
__attribute__((format(printf, 1, 2))) void my_log(const char *format, ...);
