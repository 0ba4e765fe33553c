#include "proto/model/old_member.h"

#include <stdio.h>

#include "proto/model/cluster_version.h"

bool old_member_is(const char *release, uint32_t version)
{
    const uint32_t software = software_parse(release);

    return software != 0 && software_is_too_old(software, version);
}

struct old_refusal old_member_refusal(const char *name, uint32_t software, uint32_t version)
{
    char its[SOFTWARE_TEXT_SIZE];
    char needed[SOFTWARE_TEXT_SIZE];
    struct old_refusal r;

    (void)snprintf(r.text, sizeof r.text, "node %.63s runs Flylight %s, and must run %s or later",
                   name, software_format(software, its),
                   software_format(cluster_version_effective(version), needed));
    return r;
}

struct old_refusal old_cluster_refusal(const char *name, uint32_t software)
{
    char its[SOFTWARE_TEXT_SIZE];
    char previous[SOFTWARE_TEXT_SIZE];
    struct old_refusal r;

    (void)snprintf(r.text, sizeof r.text,
                   "node %.63s runs Flylight %s, which " FLY_VERSION " cannot work with: upgrade "
                   "the cluster to %s first, or stop all its nodes and upgrade each",
                   name, software_format(software, its),
                   software_format(SOFTWARE_PREVIOUS, previous));
    return r;
}
