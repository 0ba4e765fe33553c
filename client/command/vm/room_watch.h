/* room_watch - how a waiter without the line learns that there may be room: from events, or by
 * polling if it lacks the scope `watch`. */
#ifndef FLY_CLIENT_COMMAND_VM_ROOM_WATCH_H
#define FLY_CLIENT_COMMAND_VM_ROOM_WATCH_H

#include "client/cli/command.h"
#include "client/lib/watching.h"

enum { ROOM_POLL_MS = 1000 };

/* All zero: it has not begun. */
struct room_watch {
    struct session session; /* its own, because a launch may replace the command's connection */
    struct watching watching;
    bool watches;
    bool polls;
};

/* Waits for ROOM_POLL_MS, but not beyond `until_ms`. Returns true as soon as something may have
 * made room. */
bool room_watch_await(struct room_watch *w, const struct command *command, const char *regions,
                      int64_t until_ms);
void room_watch_fini(struct room_watch *w);

#endif
