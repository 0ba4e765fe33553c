/* flyrpc dash - where the dashboard is: of the edge that answers, or of another living node. */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_dashboard.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/sign_in_codes.rpc.h"
#include "proto/base/check.h"

enum { KEY_OPEN = 1, URL_SIZE = 256 };

static const struct argp_option options[] = {
    {"open", KEY_OPEN, NULL, 0, "Also open the dashboard in a browser, and sign in", 0},
    {0},
};

/* The address carries a single-use code in its fragment, which browsers send to no server. */
static int open_signed_in(struct command *command, char *url)
{
    const Fly__V1__CreateSignInCodeRequest request = FLY__V1__CREATE_SIGN_IN_CODE_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char address[2 * URL_SIZE];

    if (command_try(command, &rpc_sign_in_codes_create, &request.base, &reply, &failure) !=
        FLY_OK) {
        command_say(command, "sign in with your token, because the edge created no code: %s",
                    failure.message);
        failure_fini(&failure);
        rpc_reply_fini(&reply);
        return command_open_url(command, url);
    }
    const char *code = ((const Fly__V1__SignInCode *)reply.message)->code;
    (void)snprintf(address, sizeof address, "%s%s#code=%.*s", url,
                   url[strlen(url) - 1] == '/' ? "" : "/", (int)strspn(code, "0123456789abcdef"),
                   code);
    rpc_reply_fini(&reply);
    /* xdg-open may last as long as the browser, so this command cannot learn whether one started.
     */
    command_say(command, "if no browser opens, this address signs in once, within 2 minutes: %s",
                address);
    return command_open_url(command, address);
}

static int show(struct command *command, const Fly__V1__MembersReply *reply, bool open)
{
    const Fly__V1__Member *m = app_dashboard_node(command, reply);
    char url[URL_SIZE];

    if (m == NULL) {
        return EXIT_ERROR;
    }
    text_clean(m->http, url, sizeof url);
    if (command->json) {
        command_put_json(json_pack("{s:s, s:o}", "http", url, "node", shape_text(m->name)));
    } else {
        (void)puts(url);
    }
    return open ? open_signed_in(command, url) : EXIT_DONE;
}

COMMAND_MAIN(command_dash)
{
    bool open = false;
    const struct command_spec spec = {
        .name = "flyrpc dash",
        .doc = "Shows the address of the dashboard.\v"
               "With --open, a single-use code signs the browser in with the token that flyrpc "
               "uses. Needs a token with scope read.",
        .options = options,
        .take = command_take_flag,
        .user = &open,
    };
    Fly__V1__MembersRequest request = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_call(&command, &rpc_admin_members, &request.base, false, &reply, &code) == FLY_OK) {
        code = show(&command, (const Fly__V1__MembersReply *)reply.message, open);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}
