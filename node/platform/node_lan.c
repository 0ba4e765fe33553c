/* node_lan - the settings for mDNS and the floating address. */
#include "node/cluster/address/moved.h"
#include "node/platform/parts.h"
#include "proto/base/check.h"

enum fly_status node_open_lan(struct node *n, struct fly_error *error)
{
    struct config_names names;

    if (n->run == NULL) {
        return FLY_OK;
    }
    const struct lan_config config = {.directory = &n->directory,
                                      .address = n->run->local,
                                      .mdns = strcmp(n->config->mdns, "on") == 0,
                                      .floating = n->config->floating_address,
                                      .moved =
                                          n->address.follows && moved_ever(&n->identity.folder)};
    FLY_CHECK(config_take_names(n->config, &n->run->rpc, &names, error) == FLY_OK);
    const bool has_proxy = names.on && (n->roles & NODE_ROLE_EDGE) != 0;
    if (config.floating[0] != '\0' && (!has_proxy || (names.told && !names.address.any))) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "floating-address needs the role edge, and a proxy that listens on "
                             "all addresses: omit the setting names, or set it to 0.0.0.0:PORT");
    }
    return has_proxy ? lan_create(&n->platform->lan, &config, error) : FLY_OK;
}
