/* flyrpc version - of this program and, when it can be reached, of the edge. */
#include <stdio.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "proto/model/cluster_version.h"

static void put_json(const Fly__V1__HelloReply *hello)
{
    char version[SOFTWARE_TEXT_SIZE];

    command_put_json(json_pack(
        "{s:s,s:o,s:o,s:o,s:s?}", "client", FLY_VERSION, "server",
        hello != NULL ? shape_text(hello->version) : json_null(), "node",
        hello != NULL ? shape_text(hello->node) : json_null(), "cluster",
        hello != NULL ? shape_text(hello->cluster) : json_null(), "cluster_version",
        hello != NULL ? software_format(cluster_version_effective(hello->cluster_version), version)
                      : NULL));
}

static void put_line(const char *key, const char *value)
{
    char clean[256];

    text_clean(value != NULL && value[0] != '\0' ? value : "<none>", clean, sizeof clean);
    (void)printf("%-9s  %s\n", key, clean);
}

COMMAND_MAIN(command_version)
{
    const struct command_spec spec = {
        .name = "flyrpc version",
        .doc = "Shows the version of flyrpc, and of the edge if one is reachable.",
    };
    struct failure failure = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    (void)session_connect(&command.session, command.timeout_ms, &failure);
    const Fly__V1__HelloReply *hello = command.session.hello;
    if (command.json) {
        put_json(hello);
    } else {
        put_line("client", FLY_VERSION);
        put_line("server", hello != NULL ? hello->version : NULL);
        put_line("node", hello != NULL ? hello->node : NULL);
        put_line("cluster", hello != NULL ? hello->cluster : NULL);
    }
    if (hello == NULL && failure.message[0] != '\0') {
        command_say(&command, "cannot reach an edge: %s", failure.message);
    }
    failure_fini(&failure);
    return command_end(&command, session_interrupted() ? EXIT_INTERRUPTED : EXIT_DONE);
}
