/* flyrpc deploy - from a command line or from a node's order. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/dispatch.h"
#include "client/cli/node_command.h"
#include "client/command/apps/orders.h"
#include "client/deploy/driver/driver.h"
#include "client/deploy/driver/follow_loop.h"
#include "client/deploy/prepare/take_settings.h"
#include "client/deploy/request/command_line.h"
#include "client/deploy/request/node_order.h"
#include "client/deploy/request/repeat.h"
#include "proto/base/check.h"

static struct command command;
static struct deploy_request request;

COMMAND_MAIN(command_deploy)
{
    static char **given; /* values of variables get covered */

    given = (char **)calloc((size_t)argc, sizeof *given);
    FLY_CHECK(given != NULL);
    for (int i = 0; i < argc; i++) {
        given[i] = strdup(argv[i]);
        FLY_CHECK(given[i] != NULL);
    }
    deploy_options_parse(&command, &request, argc, argv);
    if (request_has(&request, "follow")) {
        return command_end(&command, deploy_follow(deploy_create(&command, &request), argc, given));
    }
    request.repeat =
        request.trust == REQUEST_OWN_SOURCE ? repeat_describe(&command, &request) : NULL;
    return command_end(&command, deploy_run(&command, &request));
}

int deploy_order_main(const Fly__V1__StartDeployRequest *order)
{
    command_begin_for_node(&command, "flyrpc deploy", NULL);
    deploy_order_read(order, &request);
    return command_end(&command, deploy_run(&command, &request));
}
