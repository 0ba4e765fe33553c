/* absent_peer - says which peer is missing from an incomplete reply. */
#ifndef FLY_CLIENT_CLI_ABSENT_PEER_H
#define FLY_CLIENT_CLI_ABSENT_PEER_H

#include "client/cli/command.h"

enum { ABSENT_PEER_TEXT_SIZE = 96 };

/* "beta (slice 0a1b2c)", or "slice 0a1b2c". Returns `out`. */
const char *absent_peer_text(const char *slice, Fly__V1__AbsentPeer *const *absent, size_t count,
                             char out[static ABSENT_PEER_TEXT_SIZE]);
/* Says whose machines are missing from what was shown, and returns the exit code. */
int command_say_unheard(const struct command *command, char *const *slices, size_t count,
                        Fly__V1__AbsentPeer *const *absent, size_t absent_count);
/* Names the hosts that a round has not asked. `what` is such as "volumes are". */
void command_say_absent(const struct command *command, Fly__V1__AbsentPeer *const *absent,
                        size_t count, const char *what);

#endif
