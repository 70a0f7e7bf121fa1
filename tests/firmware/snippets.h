// The functions that the snippets of symphony.h and docs/own-firmware.md leave to the reader.

#include "symphony.h"

uint16_t my_id(void);
uint32_t my_milliseconds(void);
uint64_t my_now_us(void);
uint64_t my_random(void);
void my_read_secret(uint8_t *secret);
bool my_read_slot(void *context, uint8_t slot, uint8_t *bytes, size_t size);
bool my_write_slot(void *context, uint8_t slot, const uint8_t *bytes, size_t size);
bool my_step(void);
void my_send(uint16_t to, const uint8_t *datagram, size_t size);
size_t my_receive(uint8_t *datagram, size_t capacity, uint64_t wait_us);
void my_enable_output_until(uint64_t time_us);
__attribute__((format(printf, 1, 2))) void my_log(const char *format, ...);
