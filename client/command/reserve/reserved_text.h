/* reserved_text - tells users what they have reserved, and until when. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_RESERVED_TEXT_H
#define FLY_CLIENT_COMMAND_RESERVE_RESERVED_TEXT_H

#include "client/cli/command.h"

/* "gpu-01 (10.0.1.1) is yours until Thu 16:05. Its id is krvnwd50h8q9." */
void reserved_put(FILE *out, const struct command *command, const Fly__V1__Vm *vm);

#endif
