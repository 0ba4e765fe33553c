#include "node/platform/host_probe.h"

#include "node/platform/runtime/agent/agent.h"
#include "proto/base/check.h"

enum runtime_obstacle node_runtime_obstacle(const struct node_config *config)
{
    struct config_agent agent;
    struct fly_error error;

    FLY_CHECK(config_take_agent(config, &agent, &error) == FLY_OK);
    if (agent.off) {
        return RUNTIME_TURNED_OFF;
    }
    return agent_obstacle(agent.runtime[0] != '\0' ? agent.runtime : NULL, config->host_access);
}
