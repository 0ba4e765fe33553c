/* host_probe - whether a node with certain settings can run containers on this machine. */
#ifndef FLY_NODE_PLATFORM_HOST_PROBE_H
#define FLY_NODE_PLATFORM_HOST_PROBE_H

#include "node/config/config.h"
#include "proto/model/runtime_obstacle.h"

/* config_take_agent must accept the settings. */
enum runtime_obstacle node_runtime_obstacle(const struct node_config *config);

#endif
