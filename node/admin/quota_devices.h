/* quota_devices - refuses a limit on a kind of device that no machine has, which is mostly a typo.
 */
#ifndef FLY_NODE_ADMIN_QUOTA_DEVICES_H
#define FLY_NODE_ADMIN_QUOTA_DEVICES_H

#include "node/server/handler.h"
#include "proto/model/quota/quota.h"

/* Checks the kinds that `quota` adds to those of the quota in effect. False: refused here. */
bool quota_devices_check(const struct front *f, struct rpc_call *call, const Fly__V1__Quota *quota,
                         const struct device_counts *present);

#endif
