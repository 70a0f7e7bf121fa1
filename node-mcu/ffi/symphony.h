// Symphony elects one leader among a few devices. This header is the manual of its C library (C11 or C++11).
//
// TRY IT
//
// On Linux, `make -C examples/pc run` in this folder builds the library, starts three nodes, and stops the leader so that
// another node takes over. examples/pc/node.c is the whole program. examples/board is firmware without an operating system.
// The three nodes use the UDP ports 7401 to 7403. If these are taken, add `PORT=17401`.
//
// BUILD
//
// `./package` writes libsymphony.a and this header to dist/host, and `./package thumbv7em-none-eabihf` does so for a board
// (`./package --help` lists processors). Only that script needs Rust. The archive needs no other library:
//
//   cc -I dist/host main.c dist/host/libsymphony.a
//
// The folder is also a package for CMake. Pass it as -DSymphony_DIR=FOLDER, and write:
//
//   find_package(Symphony REQUIRED)
//   target_link_libraries(firmware PRIVATE Symphony::symphony)
//
// A SUPERVISED NODE
//
// It runs your work on one device at a time, moves it when it fails, and raises alarms. The library has no sockets, clock,
// threads or malloc. Here, two controllers and a witness drive a pump. You write the functions that begin with board_ or my_,
// and examples/pump/board.h describes the first kind. docs/own-firmware.md says how long a turn may take.
//
//     enum {
//         STEP_US = 50000,        // The longest time between two steps of the control loop.
//         RELAY_OPENS_US = 25000, // With a margin for the ticks of clock and timer.
//         FIRST_SET_POINT = 300,  // In kPa.
//     };
//
//     int32_t pump_start(sy_supervised *node, sy_store *store, const sy_config *config) {
//         uint8_t state[SY_STATE_MAX];
//         size_t size;
//         int32_t error = sy_store_open(store, board_flash(), state, sizeof state, &size);
//         if (error) return error;
//         return sy_supervised_start(node, sizeof *node, board_now_us(), config, NULL, RELAY_OPENS_US, state, size);
//     }
//
//     static bool regulate(sy_supervised *node) {
//         uint16_t set_point = FIRST_SET_POINT, entered;
//         if (sy_supervised_read_value(node, (uint8_t *)&set_point, sizeof set_point) < 0) return false;
//         if (!board_regulate(set_point)) return false;
//         if (!board_read_keypad(&entered)) return true;
//         return sy_supervised_write_value(node, board_now_us(), (uint8_t *)&entered, sizeof entered) == SY_OK;
//     }
//
//     void pump_control(sy_supervised *node) {
//         sy_lease lease;
//         uint16_t discarded;
//         switch (sy_supervised_work(node, board_now_us(), &lease)) {
//         case SY_WORK_RUN:
//             if (regulate(node)) board_run_pump_until(lease.until_us);
//             else sy_supervised_work_failed(node, board_now_us());
//             break;
//         case SY_WORK_SKIP:
//             break;
//         case SY_WORK_STOP:
//             board_run_pump_until(0);
//             sy_supervised_work_stopped(node, board_now_us());
//             board_read_keypad(&discarded); // It would be stale at the next failover.
//             break;
//         }
//         sy_supervised_set_self_test(node, board_test_sensor());
//
//         sy_status status;
//         board_set_alarm_lamp(sy_supervised_get_status(node, board_now_us(), &status) != SY_OK || status.alarm_count > 0);
//     }
//
//     uint64_t pump_serve(sy_supervised *node, sy_store *store) {
//         uint64_t wait_us;
//         sy_supervised_serve(node, store, board_flash(), board_io(), &wait_us);
//         return wait_us < STEP_US ? wait_us : STEP_US;
//     }
//
//     int main(void) {
//         static sy_supervised node;
//         static sy_store store;
//         sy_config config = {
//             .cluster = "pumps",
//             .id = my_id(),
//             .member_count = 3,
//             .members = {{.id = 1, .kind = SY_VOTER}, {.id = 2, .kind = SY_VOTER}, {.id = 3, .kind = SY_WITNESS}},
//             .keys = {.send = {.id = 1}},
//             .timing = SY_TIMING_ETHERNET,
//             .seed = my_random(),
//             .salt = my_random(),
//         };
//         my_read_secret(config.keys.send.secret); // the same 32 random bytes on all nodes
//         int32_t error = pump_start(&node, &store, &config);
//         if (error) my_halt(sy_text(error));
//         for (;;) {
//             pump_control(&node);
//             my_sleep_unless_a_datagram_arrives(pump_serve(&node, &store));
//         }
//     }
//
// The first leader is elected when all members have started. Before you ship, go through the checklist in the repository's
// docs/own-firmware.md.
//
// OTHER WAYS
//
// - A plain sy_node only elects, for work that a receiver fences with the term: see examples/pc and sy_lease_us().
// - For EEPROM or FRAM, use sy_slots in place of the sy_store, and sy_supervised_poll() in place of sy_supervised_serve().
//
// WORDS
//
//   term      The number of an election. It only rises, and has at most one leader, who needs a majority of the votes.
//   lease     The time for which a leader is certain that there is no other.
//   state     The bytes that a node keeps across restarts: its term, its vote, and more. They have a checksum.
//   document  The list of members, and one small value that they share, such as a set-point.
//
// RULES
//
// - Times are microseconds. `now_us` comes from a clock that never goes back or wraps, and runs during sleep. It may begin
//   at any value at each sy_start(). The clocks of different nodes need not agree.
// - Datagrams may get lost, or arrive twice or late. The library encrypts and authenticates them.
// - Unless they say otherwise, functions return SY_OK or a negative sy_error. sy_text() explains it.
// - The library keeps no pointer that you pass, and has no global state. The arguments of a call must not overlap.
// - No function blocks. Use a node from one task at a time.
// - A start takes the most stack. The repository's docs/performance.md has the measured sizes.
//
// Sizes, codes, structs and functions follow, in this order. docs/firmware.md in the repository covers timings, keys and flash.
//
// cbindgen makes this file from cbindgen.toml and src: edit those.
// SPDX-License-Identifier: MIT OR Apache-2.0

#ifndef SYMPHONY_H
#define SYMPHONY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// The room for members, and for the shared value in bytes. Other numbers need another build of the library,
// which comes with its own header: `SY_MEMBERS_MAX=3 SY_VALUE_MAX=8 ./package`.
#define SY_MEMBERS_MAX 5
#define SY_VALUE_MAX 384

// An sy_timing for a wired network and fast storage: heartbeats every 50 ms, elections after 150 to 300 ms.
#define SY_TIMING_LOCAL {50000, 150000, 300000, 1}

// An sy_timing for boards whose saves take up to half a second: heartbeats every 250 ms, elections after 1 to 2 s.
#define SY_TIMING_ETHERNET {250000, 1000000, 2000000, 1}

// Stands for "no node" where an id is an int32_t.
#define SY_NOBODY -1

// A flag of sy_options: a lease stays exclusive until it ends or your program releases it, whatever commands the node gets.
//
// Begin your work at SY_EVENT_LEASE_ACQUIRED. At SY_EVENT_RELEASE_REQUESTED, stop it, and then call sy_release_lease().
// Keep polling meanwhile, because heartbeats renew the lease. The work must have stopped when sy_held_lease_us() reaches
// 0. While a voter lacks this flag, a new leader's lease begins one election timeout late.
#define SY_EXCLUSIVE_LEASES 1

// A flag of sy_options: accept a timing that looks like milliseconds. That is one whose shortest election timeout is
// below 20 ms, or is at least 1,000 heartbeat intervals.
#define SY_ANY_TIMING 4

// The longest datagram, in bytes. Heartbeats and votes have fewer than 100.
#define SY_DATAGRAM_MAX ((96 + (4 * SY_MEMBERS_MAX)) + SY_VALUE_MAX)

// The longest state, in bytes. Only the used part of the shared value is saved.
#define SY_STATE_MAX ((96 + (24 * SY_MEMBERS_MAX)) + SY_VALUE_MAX)

// The most alarms that an sy_status lists.
#define SY_ALARMS_MAX (3 * SY_MEMBERS_MAX)

// The private bytes of an sy_node.
#define SY_NODE_SIZE (8 * ((56 + (30 * SY_MEMBERS_MAX)) + (SY_VALUE_MAX / 8)))

// The private bytes of an sy_supervised. They include a reserve for later versions of the library.
#define SY_SUPERVISED_SIZE (SY_NODE_SIZE + (8 * ((128 + (24 * SY_MEMBERS_MAX)) + (SY_VALUE_MAX / 4))))

// The bytes of each of the two sy_slots.
#define SY_SLOT_SIZE (16 + SY_STATE_MAX)

// The first number of this header's version.
#define SY_VERSION_MAJOR 0

// The second number. A new function does not raise it: the linker names one that an older library lacks.
#define SY_VERSION_MINOR 4

// Both numbers in one. A program works with a library of this version, and with every later one.
#define SY_VERSION ((SY_VERSION_MAJOR * 1000) + SY_VERSION_MINOR)

// The kinds of sy_output.
typedef enum {
    // Save the state, and tell the node. A power failure must leave either the old state or the new one: sy_store_save()
    // does that. A plain node is not told of a failed write, and asks again after a heartbeat interval.
    SY_SAVE = 1,
    // Send the datagram. It may get lost, so ignore errors.
    SY_SEND = 2,
    // React to the event.
    SY_EVENT = 3,
    // Poll again when a datagram has arrived or the time has passed. Polling earlier does no harm.
    SY_WAIT = 4,
} sy_output_kind;

// What a node tells your program.
typedef enum {
    // The leader has changed.
    // See `leader` and `term`.
    SY_EVENT_LEADER_CHANGED = 10,
    // This node may act as the leader.
    // See sy_lease_us().
    SY_EVENT_LEASE_ACQUIRED = 11,
    // This node must stop acting as the leader.
    SY_EVENT_LEASE_LOST = 12,
    // This node has a new version of the members and the shared value.
    // See `version` and sy_get_document().
    SY_EVENT_DOCUMENT_CHANGED = 13,
    // The cluster has agreed on the members and the shared value.
    // See `version`. Only the leader gets this event.
    SY_EVENT_COMMITTED = 14,
    // There is a problem that needs a person.
    // See `alarm`.
    SY_EVENT_ALARM = 15,
    // This node wants to hand over, or no longer leads. Stop acting as the leader, then call sy_release_lease().
    // Only with SY_EXCLUSIVE_LEASES. See sy_held_lease_us() for the time that is left.
    SY_EVENT_RELEASE_REQUESTED = 16,
} sy_event_kind;

// What a member does in elections.
typedef enum {
    // Votes, and may lead.
    SY_VOTER = 0,
    // Votes, and never leads: the third member that a pair needs.
    SY_WITNESS = 1,
    // Learns who leads, and never votes.
    SY_OBSERVER = 2,
    // Becomes a voter when it has the list of members. Only the library sets this.
    SY_JOINING_VOTER = 3,
    // Becomes a witness when it has the list of members. Only the library sets this.
    SY_JOINING_WITNESS = 4,
    // Is not a member. Pass this to sy_change() to remove one.
    SY_NON_MEMBER = 5,
} sy_member_kind;

// What a node does at present.
typedef enum {
    // It follows a leader, or waits for one.
    SY_FOLLOWER = 30,
    // It asks whether it could win an election.
    SY_PRE_CANDIDATE = 31,
    // It asks for votes.
    SY_CANDIDATE = 32,
    // It leads.
    SY_LEADER = 33,
} sy_role;

// Problems that need a person. A node that has retired sends nothing more, even after a restart.
typedef enum {
    // This node has retired and needs a new id: its state was lost, or another device has its id.
    SY_ALARM_RETIRED_ID_TAKEN = 100,
    // This node has retired and needs a new id: its state is an old copy.
    SY_ALARM_RETIRED_ROLLED_BACK = 101,
    // This node has retired and needs a new id: it cannot count another start.
    SY_ALARM_RETIRED_EXHAUSTED = 102,
    // This node retired in an earlier run and needs a new id.
    SY_ALARM_RETIRED_EARLIER = 103,
    // The clock went back. Use a monotonic clock that does not wrap.
    SY_ALARM_CLOCK_WENT_BACK = 104,
    // Another device uses a peer's id, and is ignored. Give it a new id.
    SY_ALARM_IMPOSTOR = 105,
    // A peer runs with an old copy of its state, and is ignored. Give it a new id.
    SY_ALARM_PEER_ROLLED_BACK = 106,
    // A peer was first started with other members, or missed a recovery. Erase the state of the wrong node.
    SY_ALARM_MEMBERS_DIFFER = 107,
    // No node raises this alarm. Such a start fails with SY_ERROR_CONFIG_OTHER_ID.
    SY_ALARM_RETIRED_OTHER_ID = 108,
    // No node raises this alarm. A peer of release 0.0 causes SY_ALARM_MEMBERS_DIFFER.
    SY_ALARM_PEER_TOO_OLD = 109,
    // A node with the same key is probably from before a recovery or a new founding. Erase its state, and let it join.
    SY_ALARM_OTHER_CLUSTER = 110,
    // This node has no room for the members or the value. Undo the last change, or build a larger library.
    SY_ALARM_DOCUMENT_TOO_LARGE = 111,
    // This node was removed from the cluster. Switch it off, or add it again.
    SY_ALARM_REMOVED = 112,
    // The work has failed on this node.
    // Only a supervised node raises this alarm and the following ones.
    SY_ALARM_WORK_FAILED = 113,
    // The watchdog has expired, so this node does not lead until it is fed.
    SY_ALARM_WORK_HUNG = 114,
    // The program does not call sy_supervised_work() in every turn.
    SY_ALARM_WORK_NOT_ASKED = 115,
    // This node's self-test fails.
    SY_ALARM_SELF_TEST_FAILS = 116,
    // A save stops the loop for too long. Lengthen the election timeouts.
    SY_ALARM_SAVE_STALLS = 117,
    // A send stops the loop for too long. Send to the broadcast address.
    SY_ALARM_SEND_STALLS = 118,
    // The work blocks, or the loop sleeps for longer than it was told.
    SY_ALARM_LOOP_STALLS = 119,
    // A member is silent. Check that it runs, its network and its key.
    SY_ALARM_MEMBER_SILENT = 120,
    // A replacement is not finished. Start the new member, and repeat the call.
    SY_ALARM_REPLACEMENT_UNFINISHED = 121,
    // Two members cannot reach each other. Check their addresses and the network.
    // An sy_status has an entry for each of the two, one after the other. An event names the first.
    SY_ALARM_UNREACHABLE = 122,
    // A member cannot save its state. Repair its storage, or replace it.
    SY_ALARM_CANNOT_SAVE = 123,
    // A member keeps restarting. Check its power and its watchdog.
    SY_ALARM_KEEPS_RESTARTING = 124,
    // A voter could not take the work over. Its own alarm says why.
    SY_ALARM_CANNOT_WORK = 125,
    // Elections keep failing. Lengthen the election timeouts.
    SY_ALARM_ELECTIONS_FAIL = 126,
    // This machine has resumed from a snapshot of its memory. Change the key.
    // A node that is not supervised raises this alarm too.
    SY_ALARM_SNAPSHOT_RESUMED = 127,
    // The work keeps being interrupted, or would be on this node. Look for slow steps, resets and bad links.
    SY_ALARM_WORK_INTERRUPTED = 128,
    // A member saves too often for its flash. Look for frequent values and elections.
    SY_ALARM_FLASH_WEARS = 129,
    // A member answers too rarely or too late, or misses changes. Check its load, and that long datagrams reach it.
    SY_ALARM_MEMBER_UNRELIABLE = 130,
    // A member's clock stands, or has another speed than this node's.
    SY_ALARM_CLOCK_DIFFERS = 131,
    // The first election needs every founder, and one is silent. Check that it runs, its network and its key.
    SY_ALARM_FOUNDER_MISSING = 132,
} sy_alarm_kind;

// Why a node has its role, or why it makes no progress.
typedef enum {
    // It has just started.
    SY_REASON_STARTED = 200,
    // It heard a leader.
    SY_REASON_LEADER_HEARD = 201,
    // It heard no leader for an election timeout.
    // `number`: microseconds since the last heartbeat.
    SY_REASON_LEADER_SILENT = 202,
    // A voter refused its pre-vote.
    SY_REASON_PRE_VOTE_REFUSED = 203,
    // It started an election.
    // `number`: the term of the leader that hands over.
    SY_REASON_CAMPAIGNED = 204,
    // A voter refused its vote.
    SY_REASON_VOTE_REFUSED = 205,
    // Its election ended without a result.
    // `number`: its votes.
    SY_REASON_ELECTION_UNDECIDED = 206,
    // It voted for a peer.
    SY_REASON_VOTED_FOR = 207,
    // It won an election.
    // `number`: its votes.
    SY_REASON_ELECTED = 208,
    // A peer is in a later term.
    // `number`: that term.
    SY_REASON_HIGHER_TERM = 209,
    // The program raised the term.
    // `number`: that term.
    SY_REASON_TERM_RAISED = 210,
    // It led, and lost contact with the majority.
    SY_REASON_QUORUM_LOST = 211,
    // It is handing its leadership over.
    SY_REASON_HANDING_OVER = 212,
    // The successor did not take over in time.
    SY_REASON_HANDOVER_FAILED = 213,
    // The program paused it.
    SY_REASON_PAUSED = 214,
    // A peer sent a newer list of members.
    SY_REASON_MEMBERS_CHANGED = 215,
    // Its clock went back, so it started over.
    SY_REASON_CLOCK_WENT_BACK = 216,
    // It has retired.
    SY_REASON_RETIRED = 217,
    // It will hand over when the lease is released.
    SY_REASON_AWAITS_RELEASE = 218,
    // The first election needs every founder, and a peer has not answered.
    SY_REASON_FOUNDER_MISSING = 219,
} sy_reason_kind;

// Why a voter refused.
typedef enum {
    // The voter has recently heard a leader.
    // `number`: microseconds since then.
    SY_REFUSAL_LEADER_HEARD = 300,
    // The voter has just started.
    SY_REFUSAL_JUST_STARTED = 301,
    // The candidate's term is over.
    SY_REFUSAL_STALE_TERM = 302,
    // The voter has voted for another candidate.
    SY_REFUSAL_ALREADY_VOTED = 303,
    // The voter has a newer list of members.
    SY_REFUSAL_OLD_DOCUMENT = 304,
} sy_refusal;

// The results of functions. These numbers never change.
typedef enum {
    // No error.
    SY_OK = 0,
    // The request still runs.
    SY_PENDING = 9,
    // The members must include this node's own id.
    SY_ERROR_CONFIG_OWN_ID_MISSING = -1,
    // Two members have the same id.
    SY_ERROR_CONFIG_DUPLICATE_ID = -2,
    // There are too many members. Build the library with a larger SY_MEMBERS_MAX.
    SY_ERROR_CONFIG_PEERS_MAX_TOO_SMALL = -3,
    // A cluster has at most 64 members.
    SY_ERROR_CONFIG_TOO_MANY_MEMBERS = -4,
    // At least one member must be a voter. Is member_count set?
    SY_ERROR_CONFIG_NO_VOTER = -5,
    // The heartbeat interval is zero. Is the timing set?
    SY_ERROR_CONFIG_HEARTBEAT_ZERO = -6,
    // The shortest election timeout must be at least two heartbeat intervals.
    SY_ERROR_CONFIG_TIMEOUT_BELOW_TWO_HEARTBEATS = -7,
    // The shortest election timeout is longer than the longest.
    SY_ERROR_CONFIG_TIMEOUT_RANGE_REVERSED = -8,
    // The election timeouts must differ by at least a heartbeat interval.
    SY_ERROR_CONFIG_TIMEOUT_RANGE_TOO_NARROW = -9,
    // Election timeouts must be between 2 ms and an hour. The unit is microseconds.
    SY_ERROR_CONFIG_TIMEOUT_OUT_OF_RANGE = -10,
    // The clock drift must be below 50 per cent.
    SY_ERROR_CONFIG_DRIFT_TOO_LARGE = -11,
    // There are more witnesses than voters.
    SY_ERROR_CONFIG_TOO_MANY_WITNESSES = -12,
    // The state belongs to another id. Start with that one.
    SY_ERROR_CONFIG_OTHER_ID = -13,
    // This is not a datagram of this protocol.
    SY_ERROR_DATAGRAM_MALFORMED = -20,
    // The datagram is too long. Pass only the bytes received, not the whole buffer.
    SY_ERROR_DATAGRAM_TOO_LONG = -21,
    // The datagram has another format or another cipher.
    SY_ERROR_DATAGRAM_VERSION = -22,
    // The datagram is for another cluster.
    SY_ERROR_DATAGRAM_CLUSTER = -23,
    // The datagram is for another node. Check the addresses.
    SY_ERROR_DATAGRAM_RECEIVER = -24,
    // The datagram is from a node that is not a member.
    SY_ERROR_DATAGRAM_SENDER = -25,
    // The datagram has an unknown key id.
    SY_ERROR_DATAGRAM_KEY = -26,
    // The datagram is from before a handshake. That is normal whenever a node starts.
    SY_ERROR_DATAGRAM_SESSION = -27,
    // The datagram was received before.
    SY_ERROR_DATAGRAM_REPLAYED = -28,
    // Too many handshakes arrive.
    SY_ERROR_DATAGRAM_FLOOD = -29,
    // The datagram is forged or damaged, or its sender has another secret.
    SY_ERROR_DATAGRAM_FORGED = -30,
    // This node has retired.
    SY_ERROR_DATAGRAM_RETIRED = -31,
    // This cluster needs a library with a larger SY_MEMBERS_MAX or SY_VALUE_MAX.
    SY_ERROR_DATAGRAM_DOCUMENT_TOO_LARGE = -32,
    // This node does not lead.
    SY_ERROR_COMMAND_NOT_LEADER = -40,
    // This node has retired.
    SY_ERROR_COMMAND_RETIRED = -41,
    // No voter answers that could take over.
    SY_ERROR_COMMAND_NO_SUCCESSOR = -42,
    // The leadership is being handed over.
    SY_ERROR_COMMAND_HANDING_OVER = -43,
    // The buffer is too small for the state.
    SY_ERROR_STATE_BUFFER_TOO_SMALL = -50,
    // This is not a state of this version of the library. For erased flash, pass the size 0.
    SY_ERROR_STATE_UNKNOWN_FORMAT = -51,
    // The state is damaged, or its size is not the one that was saved.
    SY_ERROR_STATE_CORRUPT = -52,
    // This node does not lead.
    SY_ERROR_CHANGE_NOT_LEADER = -60,
    // The leadership is being handed over.
    SY_ERROR_CHANGE_HANDING_OVER = -61,
    // Another change is in progress. Try again after SY_EVENT_COMMITTED.
    SY_ERROR_CHANGE_IN_PROGRESS = -62,
    // The change would remove the last voter.
    SY_ERROR_CHANGE_LAST_VOTER = -63,
    // There would be more witnesses than voters.
    SY_ERROR_CHANGE_TOO_MANY_WITNESSES = -64,
    // There would be more than SY_MEMBERS_MAX members.
    SY_ERROR_CHANGE_TOO_MANY_MEMBERS = -65,
    // Too few of the remaining voters answer.
    SY_ERROR_CHANGE_NO_QUORUM = -66,
    // That node is not a member.
    SY_ERROR_CHANGE_UNKNOWN_MEMBER = -67,
    // The value is longer than SY_VALUE_MAX.
    SY_ERROR_CHANGE_VALUE_TOO_LONG = -68,
    // The leader would be no voter after the change, and no majority has declared room for the larger document.
    SY_ERROR_CHANGE_GROWS_WHILE_LEAVING = -69,
    // The leader must stay a voter, because a member that the majority would need may have no room for the document.
    SY_ERROR_CHANGE_MAY_LACK_ROOM = -70,
    // This node has never been a member. Recover another one.
    SY_ERROR_RECOVER_NO_DOCUMENT = -80,
    // This node has retired. Recover another one.
    SY_ERROR_RECOVER_RETIRED = -81,
    // The value is longer than SY_VALUE_MAX.
    SY_ERROR_RECOVER_VALUE_TOO_LONG = -82,
    // The cluster has used up its terms. Set up a new one.
    SY_ERROR_RECOVER_NO_TERM_LEFT = -83,
    // A pointer is NULL, or an id, a kind or a size is out of range.
    SY_ERROR_ARGUMENT = -100,
    // The node is not running. Call sy_start() first.
    SY_ERROR_NOT_STARTED = -101,
    // The size of the node is wrong. Use the symphony.h that was built with this library.
    SY_ERROR_NODE_SIZE = -102,
    // The secret to send with is all zeros, or both keys have the same id.
    SY_ERROR_KEYS = -103,
    // The seed, or the salt of a new node, is zero or erased flash. Fill both with random bytes.
    SY_ERROR_NOT_RANDOM = -104,
    // The program was compiled with the header of a later version. Link the library of that version.
    SY_ERROR_LIBRARY_VERSION = -105,
    // A later version of the library has written the state. Keep the state, and run that version.
    SY_ERROR_STATE_LATER_FORMAT = -106,
    // A secret is all 0xff, like erased flash. Was the key written to this device?
    SY_ERROR_KEY_ERASED = -107,
    // The term is 2^63 or more, and would soon end all elections. Is it erased flash, or a negative number?
    SY_ERROR_TERM_TOO_LARGE = -108,
    // The last member is all zeros. Is member_count too large? List a member with the id 0 first.
    SY_ERROR_MEMBER_UNSET = -109,
    // The timing seems to be in milliseconds, but its unit is microseconds. If it is right, use SY_ANY_TIMING.
    SY_ERROR_TIMING_UNIT = -110,
    // The stop time leaves too little of a lease. Lengthen the election timeouts.
    SY_ERROR_STOP_TIME = -111,
    // No majority has confirmed the value. The next leader may have it or not.
    SY_ERROR_VALUE_UNCONFIRMED = -112,
    // The new member does not answer. Check its address, its key, and that it joins.
    SY_ERROR_NO_ANSWER = -113,
    // The new member needs an id that was never used.
    SY_ERROR_SAME_ID = -114,
    // A function of the slots is NULL, or has returned false.
    SY_ERROR_SLOTS_MEMORY = -115,
    // The slots hold no state. Erase them, and give a node that has run a new id.
    SY_ERROR_SLOTS_DAMAGED = -116,
    // A later or larger library has written the state. Keep it, and run that library.
    SY_ERROR_SLOTS_INCOMPATIBLE = -117,
    // The two slots overlap. Give each a page of its own.
    SY_ERROR_SLOTS_OVERLAP = -118,
    // The state was not read back. The memory is worn out, protected, or too small.
    SY_ERROR_SLOTS_UNWRITABLE = -119,
    // A function of the flash is NULL, or has returned false.
    SY_ERROR_FLASH_DRIVER = -120,
    // The range needs two whole pages, with words of up to 32 bytes. Is `erasures` set?
    SY_ERROR_FLASH_RANGE = -121,
    // The pages hold no state. Erase them, and give a node that has run a new id. Flash that does not erase to 0xff needs slots.
    SY_ERROR_FLASH_DAMAGED = -122,
    // A later or larger library has written the pages. Keep them, and run that library.
    SY_ERROR_FLASH_INCOMPATIBLE = -123,
    // The state was not read back. The flash is worn out or protected.
    SY_ERROR_FLASH_UNWRITABLE = -124,
    // The store is not open. Call sy_store_open() first.
    SY_ERROR_FLASH_NOT_OPEN = -125,
    // A page must hold two states, or power failures could lose the state. Set `erase_size` to several pages of the chip.
    SY_ERROR_FLASH_PAGE_TOO_SMALL = -126,
} sy_error;

// What the leader's work does in this turn: see sy_supervised_work().
typedef enum {
    // Take one step of the work, and load the output's timer.
    SY_WORK_RUN = 40,
    // Take no step, and leave the timer as it is.
    // The clock may have stood still during a save, so the node waits for the answers to its next heartbeat.
    SY_WORK_SKIP = 41,
    // Switch the output off.
    // Then call sy_supervised_work_stopped(). A follower gets this in every turn.
    SY_WORK_STOP = 42,
} sy_work_kind;

// The memory of a supervised node. Do not copy it: two copies could vote twice in one term.
typedef struct {
    uint64_t mark;
    uint8_t opaque[SY_SUPERVISED_SIZE];
} sy_supervised;

// A member of the cluster.
typedef struct {
    // Its id, unique in the cluster. Count from 1: an entry of zeros at the end of a list is taken for a wrong count.
    uint16_t id;
    // An sy_member_kind, such as SY_VOTER.
    uint8_t kind;
    // A leader hands over to a healthy voter with a higher priority.
    uint8_t priority;
} sy_member;

// A secret that all members share.
typedef struct {
    // The number by which datagrams refer to it.
    uint8_t id;
    // Bytes from a cryptographic random number generator. Never use a passphrase.
    uint8_t secret[32];
} sy_key;

// The keys of a node.
typedef struct {
    // The key to encrypt with, and to accept.
    sy_key send;
    // A second key to accept: see sy_set_keys(). All zeros if there is none.
    sy_key accept;
} sy_keys;

// The timing of elections. docs/firmware.md has values for Ethernet, Wi-Fi, Thread and CAN.
typedef struct {
    // The time between two heartbeats of a leader.
    uint64_t heartbeat_us;
    // The shortest wait for a heartbeat before an election: at least twice `heartbeat_us`.
    uint64_t election_timeout_min_us;
    // The longest such wait. Twice the shortest is a good choice.
    uint64_t election_timeout_max_us;
    // How much faster or slower than true time any member's clock may run. Leases depend on it. Use 1 for crystals.
    uint8_t clock_drift_max_percent;
} sy_timing;

// The configuration of a node. Only `id`, `seed` and `salt` differ between the nodes that found a cluster.
typedef struct {
    // The name of the cluster: any 16 bytes. Symphony's Linux nodes use the first half of the SHA-256 of `node.cluster`.
    uint8_t cluster[16];
    // The id of this node.
    uint16_t id;
    // The number of entries in `members`.
    uint16_t member_count;
    // All members, including this node. The first election needs all that have a vote. The list counts only at the
    // very first start: later, use sy_change().
    sy_member members[SY_MEMBERS_MAX];
    // Set this if the node joins a running cluster. It can have the same `members` as the others, and the leader must
    // add it with sy_change().
    bool joins;
    // The keys.
    sy_keys keys;
    // The timing, for example SY_TIMING_LOCAL.
    sy_timing timing;
    // A random number, new at every start. It is not a secret.
    uint64_t seed;
    // Another random number. It is used only at the very first start, and tells this device from others with its id.
    uint64_t salt;
} sy_config;

// Further settings, for sy_start_with(). All zeros give the behaviour of sy_start().
typedef struct {
    // SY_EXCLUSIVE_LEASES, SY_ANY_TIMING, both, or 0.
    uint32_t flags;
    // For a node that joins: the `origin` in the sy_document of the cluster, or 0 for any. Set it after a recovery, so
    // that the node cannot join the old cluster.
    uint32_t expected_origin;
} sy_options;

// A version of the members and the shared value. Compare `term` first, then `number`.
typedef struct {
    // The term of the leader that wrote it.
    uint64_t term;
    // Increases with every change.
    uint64_t number;
} sy_version;

// A problem that needs a person.
typedef struct {
    // An sy_alarm_kind.
    int32_t kind;
    // The peer that has the problem or has proved it, or SY_NOBODY.
    int32_t peer;
} sy_alarm;

// Something that your program should know.
typedef struct {
    // An sy_event_kind.
    int32_t kind;
    // For SY_EVENT_LEADER_CHANGED: the id of the leader, or SY_NOBODY.
    int32_t leader;
    // For SY_EVENT_LEADER_CHANGED: the term.
    uint64_t term;
    // For SY_EVENT_DOCUMENT_CHANGED and SY_EVENT_COMMITTED.
    sy_version version;
    // For SY_EVENT_ALARM.
    sy_alarm alarm;
} sy_event;

// What your program does next. sy_poll() fills it.
typedef struct {
    // SY_SAVE, SY_SEND, SY_EVENT or SY_WAIT.
    int32_t kind;
    // For SY_SEND: the id of the receiver.
    uint16_t to;
    // For SY_SAVE and SY_SEND: the number of bytes in `data`.
    uint16_t size;
    // For SY_WAIT: how long to wait. It is between a millisecond and an hour. If your timeouts count longer ticks, round
    // it up: a timeout of zero often means none.
    uint64_t wait_us;
    // For SY_EVENT: the event.
    sy_event event;
    // For SY_SAVE: the state. For SY_SEND: the datagram. For SY_WAIT: free, and large enough to receive any datagram.
    uint8_t data[SY_STATE_MAX];
} sy_output;

// Why something happened.
typedef struct {
    // An sy_reason_kind.
    int32_t kind;
    // The other node involved, or SY_NOBODY.
    int32_t peer;
    // An sy_refusal if a voter refused, otherwise 0.
    int32_t refusal;
    // See the kind or the refusal; 0 if there is no such number.
    uint64_t number;
    // When it happened.
    uint64_t at_us;
} sy_reason;

// Another member, as this node sees it.
typedef struct {
    // Its id.
    uint16_t id;
    // An sy_member_kind.
    uint8_t kind;
    // The age of the latest heartbeat that it has answered. UINT64_MAX if there is none, or if this node does not lead.
    uint64_t answered_ago_us;
} sy_peer;

// Everything worth monitoring. Counters begin at sy_start(), and stop at their maximum.
typedef struct {
    // The id of this node.
    uint16_t id;
    // Whether the node waits for sy_handle_saved(). If this lasts for over five minutes, the storage is broken.
    bool waits_for_save;
    // An sy_role.
    int32_t role;
    // The latest term known.
    uint64_t term;
    // The leader of that term, or SY_NOBODY.
    int32_t leader;
    // The node that got this node's vote in that term, or SY_NOBODY.
    int32_t vote;
    // The salt that the very first start has derived from `salt` and `seed` of the sy_config.
    uint64_t salt;
    // How often the node has been started.
    uint32_t boot;
    // The random number by which peers know this run.
    uint32_t session;
    // The latest change of role.
    sy_reason change;
    // The latest change of role or refusal.
    sy_reason latest;
    // How often the node asked whether it could win an election.
    uint32_t pre_votes;
    // Elections started.
    uint32_t elections;
    // Datagrams accepted.
    uint32_t datagrams_accepted;
    // Datagrams refused.
    uint32_t datagrams_refused;
    // Heartbeats of a second leader of a term. No correct peer sends them.
    uint32_t impossible_messages;
    // The number of entries in `alarms`.
    uint32_t alarm_count;
    // The present alarms.
    sy_alarm alarms[SY_ALARMS_MAX];
    // The number of entries in `peers`.
    uint32_t peer_count;
    // The other members.
    sy_peer peers[SY_MEMBERS_MAX];
} sy_status;

// The members and the shared value.
typedef struct {
    // The version.
    sy_version version;
    // A hash of the members that the cluster began with. Nodes with different origins ignore each other.
    uint32_t origin;
    // The number of entries in `members`.
    uint32_t member_count;
    // The members, in any order.
    sy_member members[SY_MEMBERS_MAX];
    // The number of bytes in `value`.
    uint32_t value_size;
    // The shared value.
    uint8_t value[SY_VALUE_MAX];
} sy_document;

// The place of the next state in an sy_flash. States are appended, and a page is erased only when the one before is full.
typedef struct {
    uint64_t mark;
    uint8_t opaque[96];
} sy_store;

// Pages of NOR flash, like the NorFlash of Rust's embedded-storage. Erase them before the first start, and never again.
// Each function returns whether it has worked. Offsets and sizes are in bytes, and are multiples of `word_size` and of 4.
typedef struct {
    // A power failure can leave words that fail their ECC: return any bytes for those, and true.
    bool (*read)(void *context, uint32_t offset, uint8_t *bytes, size_t size);
    // Writes erased words. None is written twice.
    bool (*write)(void *context, uint32_t offset, const uint8_t *bytes, size_t size);
    // Sets the bytes of one page to 0xff. `to` is the first byte after it.
    bool (*erase)(void *context, uint32_t from, uint32_t to);
    // The first argument of these functions.
    void *context;
    // The offset of the first page.
    uint32_t from;
    // The first offset after the last page. There must be at least two.
    uint32_t to;
    // The size of a page: at least twice SY_SLOT_SIZE, rounded up to words. It may be several of the chip's. You may
    // join pages in an update, but never split them again.
    uint32_t erase_size;
    // The smallest unit that the chip both reads and writes: 1, 2, 4, 8, 16 or 32.
    uint32_t word_size;
    // The data sheet's limit of erasures for a page.
    uint32_t erasures;
} sy_flash;

// The clock and the network, for sy_supervised_serve(). No function may wait, or call the node.
typedef struct {
    // Returns the present time.
    uint64_t (*now_us)(void *context);
    // Copies a datagram that has arrived, and returns its size; 0 if there is none.
    size_t (*receive)(void *context, uint8_t *datagram, size_t capacity);
    // Sends a datagram to the member `to`, or to all. A broadcast needs no ARP, so it never waits for a dead member.
    void (*send)(void *context, uint16_t to, const uint8_t *datagram, size_t size);
    // The first argument of these functions.
    void *context;
} sy_io;

// A time in which no other node works. Use it in the turn in which you got it.
typedef struct {
    // The time at which the hardware timer must switch the output off. The stop time is subtracted. It holds even if the
    // work fails or hangs, and may have passed when your step is done.
    uint64_t until_us;
    // The fencing token. Send it with every command to a device, and let the device refuse lower ones.
    uint64_t token;
    // Whether the work starts with this step. Another node may have worked since the previous one.
    bool is_first;
} sy_lease;

// Two slots of EEPROM or FRAM with SY_SLOT_SIZE bytes each, and the numbers 0 and 1. Erase them before the first start, and
// never again. Saves take turns between them. On flash, each needs a page of its own, and an sy_store lasts much longer.
typedef struct {
    // Reads from the beginning of a slot, and returns whether that has worked. A slot that was never written is all 0xff, or
    // all zeros. A power failure can leave words that fail their ECC: return any bytes for those, and true.
    bool (*read)(void *context, uint8_t slot, uint8_t *bytes, size_t size);
    // Writes to the beginning of a slot, and returns true when the bytes are stored. On flash, erase the slot first, and pad
    // the last word.
    bool (*write)(void *context, uint8_t slot, const uint8_t *bytes, size_t size);
    // The first argument of both functions.
    void *context;
} sy_slots;

// The memory of a plain node. Do not copy it: two copies could vote twice in one term.
typedef struct {
    uint64_t mark;
    uint8_t opaque[SY_NODE_SIZE];
} sy_node;

#ifdef __cplusplus
extern "C" {
#endif // __cplusplus

// Starts a supervised node. `node_size` is sizeof(sy_supervised). `options` may be NULL: leases are always exclusive.
//
// `stop_time_us` is how long the output takes to go off, such as the time in which a relay opens. Add a tick of your
// clock, and one of your timer. No successor begins before it has passed. `state` is the result of sy_store_open().
//
// Errors: those of sy_start(), and SY_ERROR_STOP_TIME.
int32_t sy_supervised_start(sy_supervised *node,
                            size_t node_size,
                            uint64_t now_us,
                            const sy_config *config,
                            const sy_options *options,
                            uint64_t stop_time_us,
                            const uint8_t *state,
                            size_t state_size);

// Fills `output` with the next thing to do, for a program that does not use sy_supervised_serve(). In every turn of your
// loop, call it until that is SY_WAIT.
//
// Answer each SY_SAVE with sy_supervised_stored() or sy_supervised_save_failed(). You may poll meanwhile, and get no other
// state. Events need no answer, and none concerns the lease. A wait is a heartbeat interval at most.
int32_t sy_supervised_poll(sy_supervised *node, uint64_t now_us, sy_output *output);

// Tells the node that the bytes of an SY_SAVE are in a memory that lasts for `endurance` such saves. sy_store_save() returns
// that number. For FRAM or a disk, pass UINT32_MAX.
//
// If the memory would not last for a year at the present pace, the node raises SY_ALARM_FLASH_WEARS. If it would not last for
// 20 days, new values and votes wait.
//
// Errors: SY_ERROR_STATE_*. The save then counts as failed.
int32_t sy_supervised_stored(sy_supervised *node, uint64_t now_us, const uint8_t *state, size_t size, uint32_t endurance);

// Does the same for a memory of unknown endurance, as an `endurance` of 0 does. The alarm assumes 20,000 saves, and neither
// values nor votes wait.
int32_t sy_supervised_saved(sy_supervised *node, uint64_t now_us, const uint8_t *state, size_t size);

// Tells the node that a state could not be saved. It asks again after a backoff, and raises an alarm if that lasts.
int32_t sy_supervised_save_failed(sy_supervised *node, uint64_t now_us);

// Processes a datagram from anybody, and decrypts it in place. `size` is the number of bytes received.
//
// Errors: SY_ERROR_DATAGRAM_*. The datagram was ignored, which is normal now and then, and for a broadcast to another node.
int32_t sy_supervised_receive(sy_supervised *node, uint64_t now_us, uint8_t *datagram, size_t size);

// Fills `status` with the role, the leader, counters, peers and alarms. Show the alarms to a person.
int32_t sy_supervised_get_status(const sy_supervised *node, uint64_t now_us, sy_status *status);

// Fills `document` with the members and the latest shared value. The work uses sy_supervised_read_value() instead.
int32_t sy_supervised_get_document(const sy_supervised *node, sy_document *document);

// Stops a node, and erases the keys in its memory. To hand the work over first, see sy_supervised_set_paused().
void sy_supervised_stop(sy_supervised *node);

// Receives, saves and sends all that is due. Call it in every turn of your loop, after sy_supervised_work(). `*wait_us`
// becomes the time for which the loop may sleep, unless a datagram arrives; after an error it is a millisecond.
//
// A save that fails is repeated, and raises SY_ALARM_CANNOT_SAVE if that lasts.
//
// Errors: SY_ERROR_FLASH_NOT_OPEN.
int32_t sy_supervised_serve(sy_supervised *node, sy_store *store, const sy_flash *flash, const sy_io *io, uint64_t *wait_us);

// Returns SY_WORK_RUN and fills `lease`, or returns SY_WORK_SKIP or SY_WORK_STOP. Errors give SY_WORK_STOP too.
//
// Ask in every turn of your loop, also while the node follows. A voter that has not asked yet, or not for two election
// timeouts, leads only if no other can, and raises an alarm.
int32_t sy_supervised_work(sy_supervised *node, uint64_t now_us, sy_lease *lease);

// Tells the node that you have cleared the output's timer, after SY_WORK_STOP or a failure. A successor then waits only for
// the stop time, and not for the rest of the lease.
int32_t sy_supervised_work_stopped(sy_supervised *node, uint64_t now_us);

// Ends the work, moves it to another member, and raises SY_ALARM_WORK_FAILED. This node tries again after a backoff, which
// doubles from 1 to 64 of the longest election timeouts. Further calls during the backoff change nothing.
int32_t sy_supervised_work_failed(sy_supervised *node, uint64_t now_us);

// Tells the node whether it could do the work, for example whether a standby's sensor answers. While it could not, it leads
// only if no other can, and both it and the leader raise an alarm. On a leader, one failed test moves the work, with the
// backoff of sy_supervised_work_failed().
int32_t sy_supervised_set_self_test(sy_supervised *node, bool has_passed);

// Confirms that the work is alive for the next `patience_us`. Use it if the work can hang while the loop goes on.
//
// When that time is over, the node hands over, raises SY_ALARM_WORK_HUNG, and campaigns again only after the next call. So
// feed it on followers too. Without a first call, there is no such watchdog.
int32_t sy_supervised_feed_watchdog(sy_supervised *node, uint64_t now_us, uint64_t patience_us);

// Copies the shared value, and returns its size or an error. The size is 0 until the first write. While the work runs, a new
// value shows only when a majority has saved it.
//
// Errors: SY_ERROR_ARGUMENT if the value is longer than `capacity`. Nothing was copied.
int32_t sy_supervised_read_value(const sy_supervised *node, uint8_t *value, size_t capacity);

// Begins to write the shared value, in place of a write that still runs. Only the leader can do that. Each new value wears
// the flash of all members. Do not call it in a cluster with Symphony's Linux nodes, which keep addresses there.
//
// Errors: SY_ERROR_CHANGE_*, if the write has failed at once.
int32_t sy_supervised_write_value(sy_supervised *node, uint64_t now_us, const uint8_t *value, size_t size);

// Returns SY_PENDING while the latest write runs, for at most 20 election timeouts, and then its result. After SY_OK, the
// work of every later leader starts with that value.
//
// Errors: SY_ERROR_CHANGE_*, SY_ERROR_VALUE_UNCONFIRMED.
int32_t sy_supervised_write_status(const sy_supervised *node);

// Begins to add or change the member `add` unless that is NULL, and to remove the id `remove` unless that is SY_NOBODY.
//
// With both, it is a replacement: the old member is removed when the new one has its vote. Make that call on every member.
// Each remembers it even after an error, so that a later leader can finish it. To give up, remove the new member.
//
// Errors: SY_ERROR_CHANGE_*, SY_ERROR_SAME_ID, if the change has failed at once.
int32_t sy_supervised_change_members(sy_supervised *node, uint64_t now_us, const sy_member *add, int32_t remove);

// Returns SY_PENDING while the latest change of members runs, for at most 20 election timeouts, and then its result.
//
// Errors: SY_ERROR_CHANGE_*, SY_ERROR_SAME_ID, SY_ERROR_NO_ANSWER.
int32_t sy_supervised_members_status(const sy_supervised *node);

// Hands the work over to the node `to`, or to the best voter if `to` is SY_NOBODY. If three leases in a row end that way
// within two election timeouts each, it counts as failed work.
//
// Errors: SY_ERROR_COMMAND_*.
int32_t sy_supervised_transfer(sy_supervised *node, uint64_t now_us, int32_t to);

// Keeps the node from leading, or ends that. It still votes. Before a shutdown, pause it, and go on until another node leads.
int32_t sy_supervised_set_paused(sy_supervised *node, uint64_t now_us, bool is_paused);

// Does what sy_raise_term() does.
int32_t sy_supervised_raise_term(sy_supervised *node, uint64_t now_us, uint64_t term);

// Does what sy_set_keys() does.
int32_t sy_supervised_set_keys(sy_supervised *node, const sy_keys *keys);

// Opens a store, and reads the latest state into a buffer with a `capacity` of SY_STATE_MAX. `*size` becomes its size, or 0 if
// the pages are erased. After an error it is SIZE_MAX, with which no node starts.
//
// It also reads what sy_save_state() has written, if both slots begin one of the pages.
//
// Errors: SY_ERROR_FLASH_*, SY_ERROR_STATE_BUFFER_TOO_SMALL.
int32_t sy_store_open(sy_store *store, const sy_flash *flash, uint8_t *state, size_t capacity, size_t *size);

// Saves the bytes of an SY_SAVE, and reads them back. A power failure leaves either the old state or the new one.
// `*endurance` becomes the number of such saves that the pages last for: see sy_supervised_stored().
//
// Errors: SY_ERROR_FLASH_*, SY_ERROR_STATE_*.
int32_t sy_store_save(sy_store *store, const sy_flash *flash, const uint8_t *state, size_t size, uint32_t *endurance);

// Reads the latest state into a buffer with a `capacity` of SY_STATE_MAX. `*size` becomes its size, or 0 if the slots are
// erased. After an error it is SIZE_MAX, with which no node starts.
//
// Errors: SY_ERROR_SLOTS_*, SY_ERROR_STATE_BUFFER_TOO_SMALL.
int32_t sy_load_state(const sy_slots *slots, uint8_t *state, size_t capacity, size_t *size);

// Saves the bytes of an SY_SAVE, and reads them back. A power failure leaves either the old state or the new one.
//
// To keep a state that you have stored in another way, save it once. The first save changes only slot 1.
//
// Errors: SY_ERROR_SLOTS_*, SY_ERROR_STATE_*.
int32_t sy_save_state(const sy_slots *slots, const uint8_t *state, size_t size);

// Starts a plain node. `node_size` is sizeof(sy_node). `config` and `state` are copied.
//
// `state` holds the bytes of the latest SY_SAVE. Pass NULL and 0 only if the node has never run. A node whose state is
// lost or damaged needs a new id, because it has forgotten its vote.
//
// Errors: SY_ERROR_CONFIG_*, SY_ERROR_STATE_*, SY_ERROR_KEYS, SY_ERROR_KEY_ERASED, SY_ERROR_MEMBER_UNSET,
// SY_ERROR_TIMING_UNIT, SY_ERROR_NOT_RANDOM, SY_ERROR_NODE_SIZE, SY_ERROR_LIBRARY_VERSION.
int32_t sy_start(sy_node *node, size_t node_size, uint64_t now_us, const sy_config *config, const uint8_t *state, size_t state_size);

// Does what sy_start() does, with `options` unless that is NULL.
int32_t sy_start_with(sy_node *node,
                      size_t node_size,
                      uint64_t now_us,
                      const sy_config *config,
                      const sy_options *options,
                      const uint8_t *state,
                      size_t state_size);

// Fills `output` with the next thing to do. Call it in a loop, and again after any call that changes the node.
int32_t sy_poll(sy_node *node, uint64_t now_us, sy_output *output);

// Tells the node that the bytes of an SY_SAVE are on stable storage.
//
// You may go on polling while a copy of them is written. Then make sure that an older state never replaces a newer one.
//
// Errors: SY_ERROR_STATE_*.
int32_t sy_handle_saved(sy_node *node, uint64_t now_us, const uint8_t *state, size_t size);

// Processes a datagram from anybody, and decrypts it in place. `size` is the number of bytes received.
//
// Errors: SY_ERROR_DATAGRAM_*. The datagram was ignored, which is normal now and then. If no leader is elected, log them.
int32_t sy_handle_datagram(sy_node *node, uint64_t now_us, uint8_t *datagram, size_t size);

// Returns the id of a datagram's sender, or SY_NOBODY. Trust it only after sy_handle_datagram() has returned SY_OK.
//
// If members change, SY_SEND can name an id whose address you do not know. Use the address that its datagrams came from.
int32_t sy_sender(const uint8_t *datagram, size_t size);

// Returns how much longer this node is certain to be the only leader, or 0 if it is not.
//
// Ask before every action that only the leader may take. Do not remember the answer: any call that changes the node
// can shorten the lease, unless it has SY_EXCLUSIVE_LEASES.
uint64_t sy_lease_us(const sy_node *node, uint64_t now_us);

// Returns how much longer no other node can have a lease, or 0 if your program holds none. Only with SY_EXCLUSIVE_LEASES.
//
// Unlike sy_lease_us(), it lasts when the node no longer leads. Use that time to stop, but not for new work.
uint64_t sy_held_lease_us(const sy_node *node, uint64_t now_us);

// Stops a node, and erases the keys in its memory. To hand the leadership over first, see sy_pause().
void sy_stop(sy_node *node);

// Hands the leadership over to the node `to`, or to the best voter if `to` is SY_NOBODY.
//
// Errors: SY_ERROR_COMMAND_*.
int32_t sy_transfer(sy_node *node, uint64_t now_us, int32_t to);

// Keeps the node from leading, and hands the leadership over if it has it. The node still votes. Before a shutdown, call
// this and go on polling until another node leads.
int32_t sy_pause(sy_node *node, uint64_t now_us);

// Lets a paused node lead again.
int32_t sy_resume(sy_node *node, uint64_t now_us);

// Tells a node with SY_EXCLUSIVE_LEASES that your program no longer uses its lease, so that it can hand over.
//
// SY_EVENT_LEASE_LOST follows. If the node keeps the leadership, SY_EVENT_LEASE_ACQUIRED begins a new lease.
int32_t sy_release_lease(sy_node *node, uint64_t now_us);

// Lets the node lead only if no other can, or ends that. Use it while a device is unhealthy, but better than no leader.
//
// A leader that hears no successor leads on, and raises no alarm. Work that can fail needs sy_supervised_work_failed().
int32_t sy_set_reluctant(sy_node *node, uint64_t now_us, bool is_reluctant);

// Enters `term` if it is later than the node's own. Use it if a device remembers the term of its leader, and all nodes
// were replaced. Call it on the leader: before the first election, it is refused.
//
// Errors: SY_ERROR_TERM_TOO_LARGE, SY_ERROR_COMMAND_NOT_LEADER.
int32_t sy_raise_term(sy_node *node, uint64_t now_us, uint64_t term);

// Replaces the keys. They are not part of the state, so store them yourself.
//
// To change the key of a running cluster, finish each step on all nodes before the next:
// 1. send = old, accept = new
// 2. send = new, accept = old
// 3. send = new, accept = zeros
//
// Errors: SY_ERROR_KEYS, SY_ERROR_KEY_ERASED.
int32_t sy_set_keys(sy_node *node, const sy_keys *keys);

// Changes one member, the shared value, or both. Only the leader can do that. Pass NULL for what stays as it is.
//
// `member` is added, gets another kind or priority, or is removed if its kind is SY_NON_MEMBER. Keep a removed node
// running until the change is committed. Symphony's Linux nodes keep their addresses in the value: in a cluster with
// them, make all changes there.
//
// `version`, unless it is NULL, receives the new version. The change has succeeded when SY_EVENT_COMMITTED reports this
// version or a later one of the same term. If the node loses the leadership before, the result is unknown.
//
// A new leader must first commit the document that it has inherited. Its first call starts that, and returns
// SY_ERROR_CHANGE_IN_PROGRESS. The next SY_EVENT_COMMITTED is still for the old value: repeat the call then.
//
// Errors: SY_ERROR_CHANGE_*.
int32_t sy_change(sy_node *node, uint64_t now_us, const sy_member *member, const uint8_t *value, size_t value_size, sy_version *version);

// Rescues a cluster that has lost its majority permanently, by making one survivor its only member.
//
// Stop all survivors, and choose the one with the newest sy_document. Pass its state, of `*size` bytes, in a buffer with a
// `capacity` of SY_STATE_MAX. Both are updated. `value` replaces the shared value unless it is NULL. Then start the node
// with that state, and let all others join without their states. The term jumps to the next multiple of 1,000,000,000.
// Keep the lost members switched off: a majority of them would elect a second leader.
//
// Errors: SY_ERROR_RECOVER_*, SY_ERROR_STATE_*.
int32_t sy_recover(uint8_t *state, size_t capacity, size_t *size, const uint8_t *value, size_t value_size);

// Does what sy_recover() does, and continues above `term`. Pass the highest term of an earlier recovery that this survivor
// has missed: otherwise both would have the same terms.
//
// Errors: those of sy_recover(), and SY_ERROR_TERM_TOO_LARGE.
int32_t sy_recover_above(uint8_t *state, size_t capacity, size_t *size, const uint8_t *value, size_t value_size, uint64_t term);

// Fills `document` with the members and the shared value. The latest change may not be committed yet.
//
// Only the leader learns of commits. On a follower, the next leader can replace the value with the one before. If that
// would do harm, act on the value only on the leader, after SY_EVENT_COMMITTED.
int32_t sy_get_document(const sy_node *node, sy_document *document);

// Fills `status` with the role, the leader, counters, alarms and peers.
int32_t sy_get_status(const sy_node *node, uint64_t now_us, sy_status *status);

// Returns a constant sentence for an error, a role, a refusal, or the kind of an event, an alarm or a reason. It is never
// NULL. The sentences take 9 KiB of flash, unless this function is unused and you link with --gc-sections.
const char *sy_text(int32_t code);

// Returns the SY_VERSION of the library. sy_start() compares it with that of your header.
uint32_t sy_library_version(void);

#ifdef __cplusplus
}  // extern "C"
#endif  // __cplusplus

#endif  /* SYMPHONY_H */

// Makes a start refuse a library that is older than this header.
#ifndef sy_start
static inline int32_t sy_start_checked(sy_node *node, size_t node_size, uint64_t now_us, const sy_config *config,
                                       const uint8_t *state, size_t state_size) {
    if (sy_library_version() < SY_VERSION) return SY_ERROR_LIBRARY_VERSION;
    return sy_start(node, node_size, now_us, config, state, state_size);
}
#define sy_start sy_start_checked
#define sy_supervised_start(...) \
    (sy_library_version() < SY_VERSION ? (int32_t)SY_ERROR_LIBRARY_VERSION : sy_supervised_start(__VA_ARGS__))
#endif

// The library asserts the same sizes.
#ifdef __cplusplus
#define SY_ASSERT_SIZE(type, size) static_assert(sizeof(type) == (size), "do not pack the structs of symphony.h")
#else
#define SY_ASSERT_SIZE(type, size) _Static_assert(sizeof(type) == (size), "do not pack the structs of symphony.h")
#endif
SY_ASSERT_SIZE(sy_node, 8 + SY_NODE_SIZE);
SY_ASSERT_SIZE(sy_member, 4);
SY_ASSERT_SIZE(sy_keys, 66);
SY_ASSERT_SIZE(sy_timing, 32);
SY_ASSERT_SIZE(sy_event, 40);
SY_ASSERT_SIZE(sy_peer, 16);
SY_ASSERT_SIZE(sy_reason, 32);
#undef SY_ASSERT_SIZE
