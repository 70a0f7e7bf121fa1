// What pump.c needs from a board. Write these functions for yours.

#ifndef BOARD_H
#define BOARD_H

#include "symphony.h"

// Returns the time on a clock that does not wrap.
uint64_t board_now_us(void);

// Returns the pages that hold the node's state.
const sy_flash *board_flash(void);

// Sends a datagram to the subnet's broadcast address. That needs no ARP, so it never waits for a dead member.
void board_broadcast(const uint8_t *datagram, size_t size);

// Returns the size of a datagram that has arrived, or 0. It does not wait.
size_t board_receive(uint8_t *datagram, size_t capacity);

// Loads the hardware timer that keeps the relay closed. A time that has passed opens the relay.
void board_run_pump_until(uint64_t time_us);

// Reads the pressure, and adjusts the pump's speed to a set-point in kPa. Returns false if the sensor is broken.
bool board_regulate(uint16_t set_point);

// Returns whether the sensor works, without driving the pump.
bool board_test_sensor(void);

// Returns whether somebody has entered a set-point since the last call.
bool board_read_keypad(uint16_t *set_point);

void board_set_alarm_lamp(bool is_on);

#endif
