#include "client/command/apps/orders.h"

#include "client/lib/advice.h"
#include "client/lib/output/exits.h"
#include "proto/base/check.h"
#include "proto/base/program.h"

#define ACTION(name) FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_##name

int order_run(const Fly__V1__StartDeployRequest *order)
{
    static order_main *const mains[] = {
        [ACTION(DEPLOY)] = deploy_order_main,
        [ACTION(PLAN)] = deploy_order_main,
        [ACTION(ROLLBACK)] = rollback_order_main,
        [ACTION(SCALE)] = scale_order_main,
        [ACTION(SET_ENV)] = variables_order_main,
        [ACTION(UNSET_ENV)] = variables_order_main,
        [ACTION(SET_SECRETS)] = variables_order_main,
        [ACTION(UNSET_SECRETS)] = variables_order_main,
        [ACTION(RESTART)] = restart_order_main,
        [ACTION(CONFIGURE)] = set_order_main,
        [ACTION(RESTORE_TRASH)] = trash_order_main,
        [ACTION(CHECK_IMAGES)] = outdated_order_main,
        [ACTION(ADD_DATABASE)] = add_order_main,
    };

    if ((size_t)order->action >= FLY_ARRAY_COUNT(mains) || mains[order->action] == NULL) {
        fly_program_say("flyrpc does not know the node's action");
        return EXIT_USAGE;
    }
    advice_set_entrance(order->git_push ? ADVICE_PUSH : ADVICE_FORM);
    return mains[order->action](order);
}
