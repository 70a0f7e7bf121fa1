// Runs two nodes of the C library on the board of ffi/examples/board. Prints their memory and peak stack as a JSON object.

#include "board.h"
#include "stack.h"
#include "symphony.h"

static sy_node nodes[2];
static sy_output out;
static sy_status status;
static sy_document document;
static sy_config config = {
    .member_count = 2,
    .members = {{.id = 0}, {.id = 1}},
    .keys = {.send = {1, "secret"}},
    .timing = SY_TIMING_LOCAL,
};

int main(void) {
    uintptr_t free = (uintptr_t)__builtin_frame_address(0) - (uintptr_t)bss_end;
    stack_used(free);
    for (config.id = 0; config.id < 2; config.id++) {
        config.seed = config.salt = config.id + 1u;
        sy_start(&nodes[config.id], sizeof(sy_node), 0, &config, NULL, 0);
    }
    size_t start_stack = stack_used(free);
    for (uint32_t step = 0; step < 200; step++) {
        sy_node *node = &nodes[step % 2];
        uint32_t now = step * 10000;
        while (sy_poll(node, now, &out) == SY_OK && out.kind != SY_WAIT) {
            if (out.kind == SY_SAVE) sy_handle_saved(node, now, out.data, out.size);
            if (out.kind == SY_SEND) sy_handle_datagram(&nodes[out.to], now, out.data, out.size);
        }
        sy_change(node, now, NULL, out.data, SY_VALUE_MAX, NULL);
        sy_get_status(node, now, &status);
        sy_get_document(node, &document);
    }
    if (document.value_size != SY_VALUE_MAX) board_halt("The nodes have not shared a value.");

    board_log("{\"memory\": ");
    board_log_number(sizeof(sy_node) + sizeof(sy_output));
    board_log(", \"stack\": ");
    board_log_number(stack_used(free));
    board_log(", \"start_stack\": ");
    board_log_number(start_stack);
    board_log("}");
    board_halt(NULL);
}
