#include "client/cli/absent_peer.h"

#include <stdio.h>
#include <string.h>

const char *absent_peer_text(const char *slice, Fly__V1__AbsentPeer *const *absent, size_t count,
                             char out[static ABSENT_PEER_TEXT_SIZE])
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(absent[i]->slice, slice) == 0 && absent[i]->node[0] != '\0') {
            (void)snprintf(out, ABSENT_PEER_TEXT_SIZE, "%.63s (slice %.15s)", absent[i]->node,
                           slice);
            return out;
        }
    }
    (void)snprintf(out, ABSENT_PEER_TEXT_SIZE, "slice %.15s", slice);
    return out;
}

void command_say_absent(const struct command *command, Fly__V1__AbsentPeer *const *absent,
                        size_t count, const char *what)
{
    char host[ABSENT_PEER_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        command_say(command, "%s is not running, so its %s not included",
                    absent_peer_text(absent[i]->slice, absent, count, host), what);
    }
}

int command_say_unheard(const struct command *command, char *const *slices, size_t count,
                        Fly__V1__AbsentPeer *const *absent, size_t absent_count)
{
    char peer[ABSENT_PEER_TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        command_say(command, "incomplete result: %s did not answer, so its machines are missing",
                    absent_peer_text(slices[i], absent, absent_count, peer));
    }
    return count > 0 ? EXIT_TRY_AGAIN : EXIT_DONE;
}
