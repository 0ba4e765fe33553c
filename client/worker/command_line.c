#include "client/worker/command_line.h"

#include <stdlib.h>
#include <string.h>

#include "client/lib/output/exits.h"
#include "proto/base/program.h"

static _Noreturn void refuse(void)
{
    fly_program_say("the node's request is too large");
    exit(EXIT_USAGE);
}

void worker_command_line_read(ProtobufCBinaryData line, char *program,
                              struct worker_command_line *out)
{
    if (line.len >= sizeof out->text) {
        refuse();
    }
    if (line.len > 0) {
        memcpy(out->text, line.data, line.len);
    }
    out->text[line.len] = '\0';
    out->count = 0;
    out->list[out->count++] = program;
    for (size_t at = 0; at < line.len; at += strlen(out->text + at) + 1) {
        if (out->count > EDGE_WORKER_ARGUMENTS_MAX) {
            refuse();
        }
        out->list[out->count++] = out->text + at;
    }
    out->list[out->count] = NULL;
}
