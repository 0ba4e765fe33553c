/* failure_report - records a deploy that an edge has run, and whose failure no caller has read. */
#include "client/apps/app_calls.h"
#include "client/cli/node_command.h"
#include "client/command/apps/orders.h"

int failure_report_order_main(const Fly__Worker__FailureReport *order)
{
    static struct command command;
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct app_view view = {0};

    command_begin_for_node(&command, "flyrpc deploy", NULL);
    int code = app_get(&command, "", order->app, &view);
    if (code == EXIT_DONE) {
        request.name = view.app->name;
        request.owner = view.app->owner;
        request.change = FLY__V1__APP_CHANGE__APP_CHANGE_REPORT_FAILURE;
        request.any_revision = true;
        request.failure = order->failure;
        code = app_send_change(&command, &request, &reply);
    }
    rpc_reply_fini(&reply);
    app_view_fini(&view);
    return command_end(&command, code);
}
