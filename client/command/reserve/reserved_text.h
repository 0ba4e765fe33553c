/* reserved_text - tells users what they have reserved, and until when. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_RESERVED_TEXT_H
#define FLY_CLIENT_COMMAND_RESERVE_RESERVED_TEXT_H

#include "client/cli/command.h"

enum { RESERVED_TIME_SIZE = 32 };

/* In the user's time zone, with the date unless it is today. */
void reserved_time_text(int64_t end_ms, int64_t now_ms, char out[static RESERVED_TIME_SIZE]);
/* "gpu-01 (10.0.1.1) is yours until 16:05. Its id is krvnwd50h8q9." */
void reserved_put(FILE *out, const struct command *command, const Fly__V1__Vm *vm);

#endif
