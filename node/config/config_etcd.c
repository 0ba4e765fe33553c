#include <string.h>

#include "node/config/config.h"
#include "node/etcd/etcd.h"

enum fly_status config_take_etcd(const struct node_config *c, struct etcd_config *out,
                                 struct fly_error *error)
{
    *out = (struct etcd_config){
        .servers = c->etcd, .tls = {.ca = c->etcd_ca, .cert = c->etcd_cert, .key = c->etcd_key}};
    if (c->members[0] != '\0' && strcmp(c->members, "0") != 0 && strcmp(c->members, "3") != 0 &&
        strcmp(c->members, "5") != 0) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid members '%.32s': the number of etcd members must be 0, 3 or 5", c->members);
    }
    if ((c->etcd_cert[0] == '\0') != (c->etcd_key[0] == '\0')) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "etcd-cert and etcd-key must be set together");
    }
    if (c->etcd[0] != '\0') {
        return etcd_check(out, error);
    }
    if (c->etcd_ca[0] != '\0' || c->etcd_cert[0] != '\0' || c->etcd_key[0] != '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "etcd-ca, etcd-cert and etcd-key need etcd, such as "
                             "https://10.0.0.5:2379");
    }
    return FLY_OK;
}
