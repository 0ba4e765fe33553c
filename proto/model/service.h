/* service - validates fly.v1.Service, and compares the names and networks of services. Pure. */
#ifndef FLY_PROTO_MODEL_SERVICE_H
#define FLY_PROTO_MODEL_SERVICE_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/status.h"

enum {
    SERVICE_NETWORKS_MAX = 64,
    SERVICE_LIST_MAX = 128, /* dependencies, links, and the aliases in one network */
    SERVICE_NAME_MAX = 128, /* bytes of an alias, or of a network's name */
};

/* INVALID_ARGUMENT says what to change. UNIMPLEMENTED: the message is from a newer version. */
enum fly_status service_check(const Fly__V1__Service *s, struct fly_error *error);
/* Whether the text may name a process of an app. */
bool service_process_name_ok(const char *name);
/* `s` may be NULL. */
bool service_has_network(const Fly__V1__Service *s, const char *network);
/* Whether `asker` has a network of `target` in which `name` leads to `target`. `name` NULL: any. */
bool service_is_named(const Fly__V1__Service *asker, const Fly__V1__Service *target,
                      const char *name);
/* The process to which a link of the service leads; NULL: it has no such link. */
const char *service_link(const Fly__V1__Service *s, const char *alias);
/* Whether it runs in the network namespace of another service. `s` may be NULL. */
bool service_joins_network(const Fly__V1__Service *s);
/* The same, or another service runs in its own. */
bool service_has_shared_network(const Fly__V1__Service *s);
/* The service that owns the namespace in which it runs, perhaps itself. */
const char *service_network_owner(const Fly__V1__Service *s);
/* Whether both run in one shared network namespace. Each may be NULL. */
bool service_share_a_network(const Fly__V1__Service *a, const Fly__V1__Service *b);

#endif
