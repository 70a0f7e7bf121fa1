// Measures the stack of a C program.

#include <stddef.h>
#include <stdint.h>

enum { PATTERN = 0xa5, OWN_FRAME = 256 };

extern volatile uint8_t bss_end[];

// Returns how many of the `free` bytes of stack were used since the last call, and fills them with the pattern again.
static size_t stack_used(size_t free) {
    size_t unused = 0;
    while (bss_end[unused] == PATTERN) unused++;
    for (size_t i = 0; i < free - OWN_FRAME; i++) bss_end[i] = PATTERN;
    return free - unused;
}
