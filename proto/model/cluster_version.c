#include "proto/model/cluster_version.h"

#include <stdio.h>

static const struct {
    uint32_t version;
    const char *text;
} changes[] = {
#define ROW(name, minor, what) [name] = {(minor) << 8, what},
    CLUSTER_CHANGES(ROW, ROW)
#undef ROW
};

uint32_t cluster_version_effective(uint32_t version)
{
    return version > SOFTWARE_PREVIOUS ? version : SOFTWARE_PREVIOUS;
}

bool cluster_version_has(uint32_t version, enum cluster_change change)
{
    return cluster_version_effective(version) >= changes[change].version;
}

uint32_t cluster_change_version(enum cluster_change change)
{
    return changes[change].version;
}

const char *cluster_change_text(enum cluster_change change)
{
    return changes[change].text;
}

bool software_is_too_old(uint32_t release, uint32_t version)
{
    return release < cluster_version_effective(version);
}

uint32_t software_parse(const char *text)
{
    uint32_t release = 0;

    for (int part = 0; part < 3; part++) {
        const char *start = text;
        uint32_t number = 0;
        for (; *text >= '0' && *text <= '9' && number <= UINT8_MAX; text++) {
            number = number * 10 + (uint32_t)(*text - '0');
        }
        if (text == start || number > UINT8_MAX || (part < 2 && *text++ != '.')) {
            return 0;
        }
        release = release << 8 | number;
    }
    return release;
}

const char *software_format(uint32_t release, char out[static SOFTWARE_TEXT_SIZE])
{
    (void)snprintf(out, SOFTWARE_TEXT_SIZE, "%u.%u.%u", release >> 16 & 0xff, release >> 8 & 0xff,
                   release & 0xff);
    return out;
}
