/*
 * config_agent - the settings of what runs in VMs here.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/config/config.h"
#include "proto/base/bytes.h"
#include "proto/model/builder.h"

/* "20000-29999" */
static bool take_ports(const char *text, struct config_agent *out)
{
    static const char digits[] = "0123456789";
    size_t size = strspn(text, digits);
    const char *second = text[size] == '-' ? text + size + 1 : "";
    size_t second_size = strspn(second, digits);

    if (size == 0 || size > 5 || second_size == 0 || second_size > 5 ||
        second[second_size] != '\0') {
        return false;
    }
    unsigned long from = strtoul(text, NULL, 10);
    unsigned long to = strtoul(second, NULL, 10);
    out->port_min = (uint16_t)from;
    out->port_max = (uint16_t)to;
    return from > 0 && from <= to && to <= UINT16_MAX;
}

/* An image needs a tag or a digest, so that a misspelled word is not taken for one. */
static bool is_builder(const char *text)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:@";
    const char *slash = strrchr(text, '/');

    return strcmp(text, BUILDER_AUTO) == 0 || strcmp(text, BUILDER_BUILDAH) == 0 ||
           strcmp(text, BUILDER_OFF) == 0 ||
           (strlen(text) < BUILDER_SETTING_SIZE && text[strspn(text, allowed)] == '\0' &&
            strchr("-./:", text[0]) == NULL && strchr(slash != NULL ? slash : text, ':') != NULL);
}

enum fly_status config_take_agent(const struct node_config *c, struct config_agent *out,
                                  struct fly_error *error)
{
    *out = (struct config_agent){.off = strcmp(c->runtime, "off") == 0};
    if (!out->off) {
        (void)fly_copy_string(out->runtime, sizeof out->runtime, c->runtime);
    }
    if (out->runtime[0] != '\0' && out->runtime[0] != '/') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid runtime '%.64s': must be off or the absolute path of an OCI "
                             "runtime, such as /usr/bin/crun",
                             c->runtime);
    }
    if (c->host_access[0] != '/') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid host-access '%.64s': must be the absolute path of a file",
                             c->host_access);
    }
    if (!is_builder(c->builder)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid builder '%.64s': must be auto, buildah, off, or a registry "
                             "image with a tag or a digest",
                             c->builder);
    }
    out->nat = strcasecmp(c->outbound, "nat") == 0;
    if (!out->nat && strcasecmp(c->outbound, "slirp") != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid outbound '%.32s': must be nat or slirp", c->outbound);
    }
    if (!take_ports(c->vm_ports, out)) {
        return fly_error_set(
            error, FLY_INVALID_ARGUMENT,
            "invalid vm-ports '%.32s': must be a port range FROM-TO, such as 20000-29999",
            c->vm_ports);
    }
    return FLY_OK;
}
