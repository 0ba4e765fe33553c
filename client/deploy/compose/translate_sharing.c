/* translate_sharing - `network_mode: service:NAME`, with which services share a network namespace.
 */
#include <string.h>

#include "client/deploy/compose/translate_parts.h"
#include "client/deploy/compose/values.h"

#define PREFIX "service:"

/* NULL: the service has a network of its own. */
static const char *named_service(const struct stack_service *service)
{
    const char *mode = value_member(service->config, "network_mode");

    return strncmp(mode, PREFIX, strlen(PREFIX)) == 0 ? mode + strlen(PREFIX) : NULL;
}

/* The end of a chain of such services. NULL: one of them is missing, or they form a cycle. */
static const struct stack_service *find_owner(const struct stack_service *service)
{
    for (size_t steps = service->stack->count; service != NULL && steps > 0; steps--) {
        if (named_service(service) == NULL) {
            return service;
        }
        service = stack_find(service->stack, named_service(service));
    }
    return NULL;
}

/* Docker refuses these keys too. */
static void refuse_own_network(const struct stack_service *service, const char *owner)
{
    static const char *const keys[] = {"ports", "links"};
    size_t count = 0;
    char **sysctls = value_pairs(json_object_get(service->config, "sysctls"), &count);

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (json_array_size(json_object_get(service->config, keys[i])) > 0) {
            stack_refuse(SERVICE_KEY(service, keys[i]),
                         "the service uses the network of %s: move this key to that service",
                         owner);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (strncmp(sysctls[i], "net.", strlen("net.")) == 0) {
            stack_refuse(SERVICE_KEY(service, "sysctls"),
                         "the service uses the network of %s: move %.80s to that service", owner,
                         sysctls[i]);
        }
    }
}

static void join(const struct stack_service *service, Fly__V1__Service *out)
{
    const struct stack_key key = SERVICE_KEY(service, "network_mode");
    const struct stack_service *owner = find_owner(service);

    if (owner == NULL) {
        stack_refuse(key,
                     "the service %.80s does not exist, is inactive, or has no network of its own",
                     named_service(service));
        return;
    }
    if (strcmp(value_member(owner->config, "network_mode"), "host") == 0) {
        stack_refuse(key, "%s uses the host's network: write 'network_mode: host' here too",
                     owner->name);
        return;
    }
    out->network_of = (char *)(uintptr_t)owner->name;
    refuse_own_network(service, owner->name);
    /* Under Docker, a VPN client that rewrites the file redirects the other services' queries. */
    if (stack_get(SERVICE_KEY(service, "dns")) == NULL) {
        stack_note(
            key,
            "%s does not share the /etc/resolv.conf of %s, so its DNS queries would bypass a "
            "VPN there; to prevent that, give %s the VPN's name server in dns",
            service->name, owner->name, service->name);
    }
}

bool translate_sharing(const struct stack_service *service, Fly__V1__Service *out)
{
    if (named_service(service) != NULL) {
        join(service, out);
        return true;
    }
    for (size_t i = 0; i < service->stack->count; i++) {
        const struct stack_service *other = &service->stack->services[i];
        if (other != service && find_owner(other) == service) {
            out->shares_network = true;
        }
    }
    if (out->shares_network && service->process.count > 1) {
        stack_refuse(
            SERVICE_KEY(service, NULL),
            "the service is limited to one replica, because other services use its network");
    }
    return false;
}
