/*
 * methods - the table of what a node answers in its own loop: every method of its services. Of
 * health two stand here; the whole of it is a service of its own (proto/rpc/builtin.h).
 */
#include "proto/rpc/methods.h"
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
#include "proto/base/check.h"

/* Health/Watch is not among them: only proto/rpc/builtin.h answers it. */
const struct rpc_method *const rpc_methods[] = {
    RPC_EDGE_METHODS,          &rpc_health_check,
    &rpc_health_echo,          RPC_SLICE_METHODS,
    RPC_ADMIN_METHODS,         RPC_JOIN_METHODS,
    RPC_KEYS_METHODS,          RPC_COUNCIL_METHODS,
    RPC_WORK_METHODS,          RPC_APPS_METHODS,
    RPC_APP_NODES_METHODS,     RPC_APP_LOGS_METHODS,
    RPC_DEPLOYS_METHODS,       RPC_DOMAINS_METHODS,
    RPC_DOMAIN_NODES_METHODS,  RPC_APP_METRICS_METHODS,
    RPC_BACKUP_NODES_METHODS,  RPC_BACKUPS_METHODS,
    RPC_SIGN_IN_CODES_METHODS, RPC_CHECKS_METHODS,
    RPC_NOTIFICATIONS_METHODS, RPC_VOLUME_TRANSFERS_METHODS,
    RPC_STANDBY_METHODS,       RPC_STANDBY_NODES_METHODS,
    RPC_TRASH_METHODS,         RPC_TRASH_NODES_METHODS,
    RPC_UPGRADE_METHODS,       RPC_UPGRADE_NODES_METHODS,
    RPC_CREDENTIALS_METHODS,   RPC_CREDENTIAL_NODES_METHODS,
    RPC_MACHINES_FILE_METHODS, RPC_MACHINES_FILE_NODES_METHODS,
    RPC_LINE_METHODS,          RPC_LINE_NODES_METHODS,
    RPC_TENDING_METHODS,       RPC_TENDING_NODES_METHODS,
    RPC_SSH_KEYS_METHODS,
};
const size_t rpc_method_count = FLY_ARRAY_COUNT(rpc_methods);

static const struct rpc_method *const known[] = {
    RPC_EDGE_METHODS,
    RPC_SLICE_METHODS,
    RPC_ADMIN_METHODS,
    RPC_JOIN_METHODS,
    RPC_KEYS_METHODS,
    RPC_HEALTH_METHODS,
    RPC_REFLECTION_METHODS,
    RPC_METRICS_METHODS,
    RPC_COUNCIL_METHODS,
    RPC_WORK_METHODS,
    RPC_APPS_METHODS,
    RPC_APP_NODES_METHODS,
    RPC_APP_LOGS_METHODS,
    RPC_DEPLOYS_METHODS,
    RPC_DOMAINS_METHODS,
    RPC_DOMAIN_NODES_METHODS,
    RPC_APP_METRICS_METHODS,
    RPC_BACKUP_NODES_METHODS,
    RPC_BACKUPS_METHODS,
    RPC_SIGN_IN_CODES_METHODS,
    RPC_CHECKS_METHODS,
    RPC_NOTIFICATIONS_METHODS,
    RPC_VOLUME_TRANSFERS_METHODS,
    RPC_STANDBY_METHODS,
    RPC_STANDBY_NODES_METHODS,
    RPC_TRASH_METHODS,
    RPC_TRASH_NODES_METHODS,
    RPC_UPGRADE_METHODS,
    RPC_UPGRADE_NODES_METHODS,
    RPC_CREDENTIALS_METHODS,
    RPC_CREDENTIAL_NODES_METHODS,
    RPC_MACHINES_FILE_METHODS,
    RPC_MACHINES_FILE_NODES_METHODS,
    RPC_LINE_METHODS,
    RPC_LINE_NODES_METHODS,
    RPC_TENDING_METHODS,
    RPC_TENDING_NODES_METHODS,
    RPC_SSH_KEYS_METHODS,
};

const struct rpc_method *const *rpc_methods_known(size_t *count)
{
    *count = FLY_ARRAY_COUNT(known);
    return known;
}
