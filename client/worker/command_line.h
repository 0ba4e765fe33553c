/* command_line - the arguments that a node of 0.13 gives its worker in place of a typed order. */
#ifndef FLY_CLIENT_WORKER_COMMAND_LINE_H
#define FLY_CLIENT_WORKER_COMMAND_LINE_H

#include "proto/worker/order.h"

struct worker_command_line {
    char text[EDGE_WORKER_ARGUMENT_BYTES_MAX + 1]; /* each argument ends with a NUL */
    char *list[EDGE_WORKER_ARGUMENTS_MAX + 2];     /* as main gets it */
    int count;
};

/* Exits if the line exceeds a limit. */
void worker_command_line_read(ProtobufCBinaryData line, char *program,
                              struct worker_command_line *out);

#endif
