/* flyrpc machines export - prints the rows of the cluster's machines file. */
#include <stdlib.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/machines_file.h"
#include "client/lib/output/shape_machines_file.h"

/* Rows that may be outdated are still printed, because they may be all that is left. */
static int put_file(const struct command *command, const Fly__V1__ExportMachinesReply *file)
{
    struct failure doubt = {0};

    if (machines_export_check(file, &doubt) != FLY_OK && file->version == 0) {
        return command_fail(command, &doubt);
    }
    if (command->json) {
        command_put_json(shape_machines_file(file));
    } else {
        char *text = shape_machines_csv(file);
        (void)fputs(text, stdout);
        free(text);
    }
    if (doubt.status != FLY_OK) {
        command_say(command, "%s; %s", doubt.message, doubt.hint);
    } else if (file->version == 0) {
        command_say(command,
                    "the cluster has no machines file: `flyrpc machines apply` stores one");
    }
    return exit_code(doubt.status, doubt.reason);
}

COMMAND_MAIN(command_machines_export)
{
    const struct command_spec spec = {
        .name = "flyrpc machines export",
        .doc = "Prints the cluster's machines file as CSV.\v"
               "The file has neither the hosts nor the rows of a peer's own machines file. With "
               "--json, the output includes the file's version. Needs a token with scope admin.",
    };
    struct machines_export export = {.page_count = 0};
    struct failure failure = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    command_limit(&command);
    if (machines_file_export(&command.session, command.timeout_ms, &export, &failure) == FLY_OK) {
        code = put_file(&command, &export.file);
    } else {
        command_explain_old(&command, &failure);
        code = command_fail(&command, &failure);
    }
    failure_fini(&failure);
    machines_export_fini(&export);
    return command_end(&command, code);
}
