#include "proto/model/old_member.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/model/software.h"

bool old_member_version(const char *version)
{
    return strncmp(version, "0.", 2) == 0 && isdigit((unsigned char)version[2]) &&
           strtoul(version + 2, NULL, 10) < SOFTWARE_OLDEST_MEMBER >> 8;
}
