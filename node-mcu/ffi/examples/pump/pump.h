// Two controllers and a witness drive one pump. All three run this firmware:
//
//     static sy_supervised node;
//     static sy_store store;
//     int32_t error = pump_start(&node, &store, &config);
//     if (error) halt(sy_text(error));
//     for (;;) {
//         pump_control(&node);
//         sleep_unless_a_datagram_arrives(pump_serve(&node, &store));
//     }

#ifndef PUMP_H
#define PUMP_H

#include "symphony.h"

int32_t pump_start(sy_supervised *node, sy_store *store, const sy_config *config);

// Takes one step of the work.
void pump_control(sy_supervised *node);

// Moves datagrams and states, and returns the microseconds until the next turn.
uint64_t pump_serve(sy_supervised *node, sy_store *store);

#endif
