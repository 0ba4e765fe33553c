/*
 * node_builtin - the services that the RPC layer answers for a node: health, reflection, metrics.
 */
#include <string.h>

#include "fly/v1/admin.rpc.h"
#include "fly/v1/app_logs.rpc.h"
#include "fly/v1/app_metrics.rpc.h"
#include "fly/v1/app_nodes.rpc.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/backup_nodes.rpc.h"
#include "fly/v1/backups.rpc.h"
#include "fly/v1/council.rpc.h"
#include "fly/v1/credential_nodes.rpc.h"
#include "fly/v1/credentials.rpc.h"
#include "fly/v1/deploys.rpc.h"
#include "fly/v1/domain_nodes.rpc.h"
#include "fly/v1/domains.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/health.rpc.h"
#include "fly/v1/join.rpc.h"
#include "fly/v1/keys.rpc.h"
#include "fly/v1/line.rpc.h"
#include "fly/v1/line_nodes.rpc.h"
#include "fly/v1/machines_file.rpc.h"
#include "fly/v1/machines_file_nodes.rpc.h"
#include "fly/v1/metrics.rpc.h"
#include "fly/v1/notifications.rpc.h"
#include "fly/v1/reflection.rpc.h"
#include "fly/v1/sign_in_codes.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "fly/v1/ssh_keys.rpc.h"
#include "fly/v1/standby.rpc.h"
#include "fly/v1/standby_nodes.rpc.h"
#include "fly/v1/tending.rpc.h"
#include "fly/v1/tending_nodes.rpc.h"
#include "fly/v1/trash.rpc.h"
#include "fly/v1/upgrade.rpc.h"
#include "fly/v1/volume_transfers.rpc.h"
#include "fly/v1/work.rpc.h"
#include "node/loop/node_parts.h"
#include "node/server/method.h"
#include "proto/base/check.h"
#include "proto/grpc/listener.h"

/* Of a service only its name and its description count here: the loop answers its calls. */
static void describe(struct node_builtin *b, struct rpc_service service)
{
    FLY_CHECK(b->described_count < NODE_DESCRIBED_MAX);
    b->described[b->described_count++] = service;
}

static void set_all(struct node_builtin *b, bool serving)
{
    enum rpc_serving status = serving ? RPC_SERVING : RPC_NOT_SERVING;

    FLY_CHECK(rpc_health_board_set(b->board, "", status) == FLY_OK);
    /* the last two are health and metrics: they answer whatever else does */
    for (size_t i = 0; i + 2 < b->described_count; i++) {
        FLY_CHECK(rpc_health_board_set(b->board, b->described[i].name, status) == FLY_OK);
    }
    b->serving = serving;
}

enum fly_status node_builtin_make(struct node *n, struct fly_error *error)
{
    struct node_builtin *b = &n->builtin;
    enum fly_status status = rpc_health_board_create(&b->board, error);

    if (status != FLY_OK) {
        return status;
    }
    if ((n->roles & NODE_ROLE_EDGE) != 0) {
        describe(b, rpc_edge_serve(NULL, NULL));
    }
    describe(b, rpc_slice_serve(NULL, NULL));
    describe(b, rpc_admin_serve(NULL, NULL));
    describe(b, rpc_council_serve(NULL, NULL));
    describe(b, rpc_join_serve(NULL, NULL));
    describe(b, rpc_keys_serve(NULL, NULL));
    describe(b, rpc_machines_file_serve(NULL, NULL));
    describe(b, rpc_machines_file_nodes_serve(NULL, NULL));
    describe(b, rpc_line_serve(NULL, NULL));
    describe(b, rpc_line_nodes_serve(NULL, NULL));
    describe(b, rpc_tending_serve(NULL, NULL));
    describe(b, rpc_tending_nodes_serve(NULL, NULL));
    describe(b, rpc_work_serve(NULL, NULL));
    describe(b, rpc_apps_serve(NULL, NULL));
    describe(b, rpc_app_nodes_serve(NULL, NULL));
    describe(b, rpc_app_logs_serve(NULL, NULL));
    describe(b, rpc_deploys_serve(NULL, NULL));
    describe(b, rpc_volume_transfers_serve(NULL, NULL));
    describe(b, rpc_domains_serve(NULL, NULL));
    describe(b, rpc_standby_serve(NULL, NULL));
    describe(b, rpc_standby_nodes_serve(NULL, NULL));
    describe(b, rpc_domain_nodes_serve(NULL, NULL));
    describe(b, rpc_app_metrics_serve(NULL, NULL));
    describe(b, rpc_backup_nodes_serve(NULL, NULL));
    describe(b, rpc_backups_serve(NULL, NULL));
    describe(b, rpc_checks_serve(NULL, NULL));
    describe(b, rpc_notifications_serve(NULL, NULL));
    describe(b, rpc_sign_in_codes_serve(NULL, NULL));
    describe(b, rpc_trash_serve(NULL, NULL));
    describe(b, rpc_trash_nodes_serve(NULL, NULL));
    describe(b, rpc_upgrade_serve(NULL, NULL));
    describe(b, rpc_upgrade_nodes_serve(NULL, NULL));
    describe(b, rpc_credentials_serve(NULL, NULL));
    describe(b, rpc_credential_nodes_serve(NULL, NULL));
    describe(b, rpc_ssh_keys_serve(NULL, NULL));
    describe(b, rpc_builtin_health(b->board));
    describe(b, rpc_builtin_metrics());
    set_all(b, false);
    status = rpc_reflection_create(&b->reflection, b->described, b->described_count, error);
    if (status != FLY_OK) {
        return status;
    }
    b->services[0] = rpc_builtin_health(b->board);
    b->services[1] = rpc_builtin_metrics();
    b->services[2] = rpc_builtin_reflection(b->reflection);
    return FLY_OK;
}

void node_builtin_fini(struct node *n)
{
    rpc_reflection_destroy(n->builtin.reflection);
    rpc_health_board_destroy(n->builtin.board);
    n->builtin = (struct node_builtin){.board = NULL};
}

bool node_builtin_answers(const struct node *n, const struct rpc_method *method)
{
    for (size_t i = 0; i < NODE_SERVICES; i++) {
        const struct rpc_service *s = &n->builtin.services[i];
        for (size_t k = 0; k < s->method_count; k++) {
            if (s->methods[k] == method) {
                return true;
            }
        }
    }
    return false;
}

void node_builtin_health(struct node *n, bool serving)
{
    if (n->builtin.board != NULL && serving != n->builtin.serving) {
        set_all(&n->builtin, serving);
        if (!serving) {
            grpc_listener_end_watches(n->grpc);
        }
    }
}

void node_builtin_shutdown(struct node *n)
{
    if (n->builtin.board != NULL) {
        rpc_health_board_shutdown(n->builtin.board);
    }
}

const struct front_method builtin_methods[] = {
    {&rpc_health_check, .open = true},
    {&rpc_health_watch, .open = true},
    {&rpc_health_echo, .known = true},
    {&rpc_reflection_list, .known = true},
    {&rpc_reflection_describe, .known = true},
    {&rpc_metrics_read, .known = true},
    {.method = NULL},
};
