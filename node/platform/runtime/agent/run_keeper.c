/* run_keeper - how the keeper of a VM begins. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "node/platform/runtime/keeper/oci/cgroup_name.h"
#include "node/platform/runtime/keeper/oci/shares.h"

enum { WORDS_MAX = 15, PATH_SIZE = PATH_MAX + 64 };

/* A scope of its own keeps the VM when the node's service is stopped or started again. One is still
 * there when a keeper was killed in it and left a process: systemd would refuse the next. */
static const char in_scope[] =
    "left=/sys/fs/cgroup/flylight.slice/$0.scope\n"
    "[ ! -e $left ] || \"$1\" --clean \"$2\"\n"
    "while [ -e $left ]; do sleep 0.1; done\n" /* for at most AGENT_PATIENCE_MS */
    "exec systemd-run --quiet --collect --scope --slice=flylight.slice --unit=\"$0\" "
    "--property=Delegate=yes --property=CPUWeight=\"$3\" \"$1\" \"$2\"";

bool host_is_stopping(const struct agent *a)
{
    char path[PATH_SIZE];
    char boot_id[STATE_BOOT_SIZE] = "";

    (void)snprintf(path, sizeof path, "%s/stopping", a->dir);
    return readlink(path, boot_id, sizeof boot_id - 1) > 0 && strcmp(boot_id, a->boot_id) == 0;
}

bool run_keeper(struct local *l, const struct agent_vm *vm, bool volumes)
{
    struct agent *a = l->agent;
    char dir[PATH_SIZE];
    char words[PATH_SIZE];
    char all[PATH_SIZE];
    char tool[PATH_MAX];
    char unit[CGROUP_NAME_SIZE];
    char weight[16];
    const bool scoped = geteuid() == 0 && access("/run/systemd/system", F_OK) == 0;
    const bool builds = l->file.builds_for[0] != '\0';
    const char *const before[] = {"sh",
                                  "-c",
                                  volumes_script(),
                                  tool,
                                  builds ? "cache" : "ready",
                                  builds ? l->file.builds_for : l->name,
                                  all};
    const char *const scope[] = {"sh", "-c", in_scope, unit};
    const char *argv[WORDS_MAX] = {NULL};
    size_t count = 0;

    for (size_t i = 0; (volumes || builds) && i < sizeof before / sizeof before[0]; i++) {
        argv[count++] = before[i];
    }
    if (scoped) {
        for (size_t i = 0; i < sizeof scope / sizeof scope[0]; i++) {
            argv[count++] = scope[i];
        }
    }
    argv[count++] = a->keeper;
    argv[count++] = dir;
    argv[count] = scoped ? weight : NULL;
    volumes_find_tool(tool);
    (void)snprintf(weight, sizeof weight, "%u", shares_cpu_weight(vm->cores, vm->reservation));
    (void)snprintf(dir, sizeof dir, "%s/vms/%s", a->dir, l->name);
    (void)snprintf(words, sizeof words, "%s/start.err", dir);
    (void)snprintf(all, sizeof all, "%s/%s", a->dir, builds ? BUILD_CACHES_DIRECTORY : "volumes");
    cgroup_name(a->vms.fd, l->name, l->name, unit);
    return child_run(&l->child, argv, words);
}
