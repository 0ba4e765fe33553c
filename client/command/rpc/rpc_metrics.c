/* flyrpc rpc metrics - the counters that a server keeps of itself, as Prometheus reads them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/command/rpc/rpc.h"
#include "client/lib/output/text.h"
#include "fly/v1/metrics.rpc.h"
#include "proto/base/check.h"

static void put(const struct command *command, const Fly__V1__MetricsReply *said)
{
    size_t size = strlen(said->text) + 1;
    char *text = malloc(size);

    FLY_CHECK(text != NULL);
    text_clean_lines(said->text, text, size);
    if (command->json) {
        command_put_json(json_pack("{s:s,s:b}", "text", text, "cut", said->cut));
    } else {
        (void)fputs(text, stdout);
    }
    free(text);
}

int command_rpc_metrics(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc rpc metrics",
        .doc = "Prints a server's counters and latencies in Prometheus format.",
    };
    Fly__V1__MetricsRequest request = FLY__V1__METRICS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_try(&command, &rpc_metrics_read, &request.base, &reply, &failure) != FLY_OK) {
        code = rpc_fail(&command, &failure);
    } else {
        const Fly__V1__MetricsReply *said = (const Fly__V1__MetricsReply *)reply.message;
        put(&command, said);
        if (said->cut) {
            command_say(&command,
                        "output truncated: the server's metrics do not fit in one response");
        }
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return command_end(&command, code);
}
