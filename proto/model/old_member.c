#include "proto/model/old_member.h"

#include <string.h>

#include "proto/model/software.h"

bool old_member_version(const char *version)
{
    const unsigned oldest_minor = SOFTWARE_OLDEST_MEMBER >> 8;
    unsigned minor = 0;

    if (strncmp(version, "0.", 2) != 0 || version[2] < '0' || version[2] > '9') {
        return false;
    }
    for (const char *at = version + 2; *at >= '0' && *at <= '9' && minor < oldest_minor; at++) {
        minor = minor * 10 + (unsigned)(*at - '0');
    }
    return minor < oldest_minor;
}
