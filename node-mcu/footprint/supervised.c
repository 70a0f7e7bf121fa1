// Starts a supervised node of the C library, which is its deepest call. Prints its memory and stack as a JSON object.

#include "board.h"
#include "stack.h"
#include "symphony.h"

static sy_supervised node;
static const sy_config config = {
    .id = 1,
    .member_count = 2,
    .members = {{.id = 1}, {.id = 2}},
    .keys = {.send = {1, "secret"}},
    .timing = SY_TIMING_ETHERNET,
    .seed = 1,
    .salt = 1,
};

int main(void) {
    uintptr_t free = (uintptr_t)__builtin_frame_address(0) - (uintptr_t)bss_end;
    stack_used(free);
    if (sy_supervised_start(&node, sizeof node, 0, &config, NULL, 0, NULL, 0)) board_halt("The node has not started.");
    size_t start_stack = stack_used(free);

    board_log("{\"memory\": ");
    board_log_number(sizeof(sy_supervised) + sizeof(sy_output));
    board_log(", \"start_stack\": ");
    board_log_number(start_stack);
    board_log("}");
    board_halt(NULL);
}
