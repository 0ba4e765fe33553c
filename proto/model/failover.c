#include "proto/model/failover.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/model/vmid.h"

#define RELEASE_LABEL "release="

/* The number in the label that begins so, and in *rest what follows it. 0: there is none. */
static uint32_t number_of(const char *labels, const char *name, const char **rest)
{
    const char *at = labels;
    uint64_t number = 0;

    while (strncmp(at, name, strlen(name)) != 0) {
        at = strchr(at, ',');
        if (at == NULL) {
            return 0;
        }
        at++;
    }
    for (at += strlen(name); *at >= '0' && *at <= '9' && number <= UINT32_MAX; at++) {
        number = 10 * number + (uint64_t)(*at - '0');
    }
    *rest = at;
    return number <= UINT32_MAX ? (uint32_t)number : 0;
}

static bool ends(const char *at)
{
    return *at == '\0' || *at == ',';
}

uint32_t failover_release(const char *labels)
{
    const char *rest = "";
    const uint32_t number = number_of(labels, RELEASE_LABEL, &rest);

    return *rest == '-' ? number : 0;
}

void failover_digest(const char *labels, char out[static FLY_LABELS_SIZE])
{
    const char *rest = "";
    const bool labelled = number_of(labels, RELEASE_LABEL, &rest) != 0 && *rest == '-';

    (void)snprintf(out, FLY_LABELS_SIZE, "%.*s", labelled ? (int)strcspn(rest + 1, ",") : 0,
                   labelled ? rest + 1 : "");
}

bool failover_release_is(const char *labels, const char *digest)
{
    const char *rest = "";

    return number_of(labels, RELEASE_LABEL, &rest) != 0 && *rest == '-' &&
           strncmp(rest + 1, digest, strlen(digest)) == 0 && ends(rest + 1 + strlen(digest));
}

uint32_t failover_seconds(const char *labels)
{
    const char *rest = "";
    const uint32_t seconds = number_of(labels, FAILOVER_LABEL, &rest);

    return seconds >= FAILOVER_MIN_S && seconds <= FAILOVER_MAX_S && ends(rest) &&
                   failover_release(labels) != 0
               ? seconds
               : 0;
}

int64_t failover_lease_ms(uint32_t seconds)
{
    return (int64_t)seconds * 750;
}

void failover_key(uint64_t vm, uint32_t mint_s, struct fly_key *out)
{
    uint8_t number[sizeof(uint64_t)];

    fly_store_u64(number, ~vmid_number(vm));
    key_mint(out, vmid_tag(vm), mint_s, number);
}

bool failover_key_is(uint64_t vm, const struct fly_key *key)
{
    struct fly_key its;

    failover_key(vm, key_mint_s(key), &its);
    return key_equal(&its, key);
}
