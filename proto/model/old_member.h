/* old_member - recognises a node that is older than SOFTWARE_OLDEST_MEMBER, and says what to do. */
#ifndef FLY_PROTO_MODEL_OLD_MEMBER_H
#define FLY_PROTO_MODEL_OLD_MEMBER_H

#include <stdbool.h>

/* Takes the node's name and its version. */
#define OLD_MEMBER_FORMAT                                                                          \
    "node %.64s runs Flylight %.32s, but nodes work together only from 0.13.0 on"
/* A refusal whose hint begins with these words exits 75, and is a 503 in the HTTP API. */
#define OLD_MEMBER_STEPS                                                                           \
    "upgrade that node: read 'To 0.13.0' in UPGRADING.md, and run this release's installer on it"

/* `version` is a text such as "0.12.0". Every release states one, so any other text is not old. */
bool old_member_version(const char *version);

#endif
