#include "node/platform/runtime/guest/user.h"

#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* False: not a number that a VM has. */
static bool read_number(const char *text, unsigned *out)
{
    char *end = NULL;
    unsigned long value = strtoul(text, &end, 10);

    *out = (unsigned)value;
    return text[0] >= '0' && text[0] <= '9' && *end == '\0' && value < USER_NUMBERS;
}

static bool is_member(const struct group *group, const char *name)
{
    for (char **at = group->gr_mem; *at != NULL; at++) {
        if (strcmp(*at, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Those of the file that list this name. */
static void find_groups(const char *name, FILE *file, struct user *out)
{
    const struct group *group = NULL;

    while (file != NULL && out->group_count < USER_GROUPS_MAX &&
           (group = fgetgrent(file)) != NULL) {
        if (group->gr_gid < USER_NUMBERS && is_member(group, name)) {
            out->groups[out->group_count++] = group->gr_gid;
        }
    }
}

static bool find_group(const char *text, FILE *file, gid_t *out)
{
    const struct group *group = NULL;

    if (read_number(text, out)) {
        return true;
    }
    while (file != NULL && (group = fgetgrent(file)) != NULL) {
        if (strcmp(group->gr_name, text) == 0) {
            *out = group->gr_gid;
            return true;
        }
    }
    return false;
}

/* Its line, by number or by name; NULL: there is none. */
static const struct passwd *find_line(const char *name, bool number, uid_t uid, FILE *file)
{
    const struct passwd *line = NULL;

    while (file != NULL && (line = fgetpwent(file)) != NULL) {
        if (number ? line->pw_uid == uid : strcmp(line->pw_name, name) == 0) {
            break;
        }
    }
    return line;
}

bool user_find(const char *text, FILE *passwd, FILE *group, struct user *out)
{
    const char *colon = strchrnul(text, ':');
    char name[256];

    *out = (struct user){.home = "/"};
    (void)snprintf(name, sizeof name, "%.*s", (int)(colon - text), text);
    bool number = name[0] == '\0' || read_number(name, &out->uid);
    const struct passwd *line = find_line(name, number, out->uid, passwd);
    if (line != NULL) {
        out->uid = line->pw_uid;
        out->gid = line->pw_gid;
        (void)snprintf(out->home, sizeof out->home, "%s", line->pw_dir);
    } else if (!number) {
        return false;
    }
    if (colon[0] != '\0' && colon[1] != '\0') {
        return find_group(colon + 1, group, &out->gid) && out->uid < USER_NUMBERS;
    }
    if (line != NULL) {
        find_groups(line->pw_name, group, out);
    }
    return out->uid < USER_NUMBERS && out->gid < USER_NUMBERS;
}

bool user_take(const char *text, struct user *out)
{
    FILE *passwd = fopen("/etc/passwd", "re");
    FILE *group = fopen("/etc/group", "re");
    bool found = user_find(text, passwd, group, out);
    const char *home = getenv("HOME");

    if (passwd != NULL) {
        (void)fclose(passwd);
    }
    if (group != NULL) {
        (void)fclose(group);
    }
    if (found && home != NULL && strcmp(home, USER_HOME) == 0) {
        found = setenv("HOME", out->home, 1) == 0;
    }
    return found;
}

bool user_add_group(const char *text, FILE *group, struct user *user)
{
    gid_t gid = 0;

    if (user->group_count == USER_GROUPS_MAX || !find_group(text, group, &gid) ||
        gid >= USER_NUMBERS) {
        return false;
    }
    user->groups[user->group_count++] = gid;
    return true;
}

static bool drop_from_bounding_set(uint64_t set)
{
    for (unsigned long i = 0; i < 64; i++) {
        if ((set >> i & 1) != 0 && prctl(PR_CAPBSET_DROP, i, 0, 0, 0) != 0) {
            return false;
        }
    }
    return true;
}

static bool drop_from_process(uint64_t set)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {{0}};

    if (syscall(SYS_capget, &header, data) != 0) {
        return false;
    }
    for (unsigned i = 0; i < _LINUX_CAPABILITY_U32S_3; i++) {
        data[i].permitted &= ~(uint32_t)(set >> 32 * i);
        data[i].effective &= data[i].permitted;
    }
    return syscall(SYS_capset, &header, data) == 0;
}

bool user_become(const struct user *user)
{
    (void)!fchown(STDOUT_FILENO, user->uid, user->gid);
    (void)!fchown(STDERR_FILENO, user->uid, user->gid);
    return drop_from_bounding_set(user->surplus) &&
           setgroups(user->group_count, user->groups) == 0 && setgid(user->gid) == 0 &&
           setuid(user->uid) == 0 && drop_from_process(user->surplus);
}
