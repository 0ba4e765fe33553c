#include "client/cli/familiar.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

#define DEPLOY "flyrpc deploy"

static const struct familiar commands[] = {
    /* These work. A mistyped one leads to the spelling of the help. */
    {"flyrpc", " add ", "databases add", NULL},
    {"flyrpc", " invite ", "users invite", NULL},
    {"flyrpc", " quota ", "users quota", NULL},
    {"flyrpc", " cordon ", "machines cordon", NULL},
    {"flyrpc", " uncordon ", "machines uncordon", NULL},
    {"flyrpc", " drain ", "machines drain", NULL},
    {"flyrpc", " store ", "cluster store", NULL},
    {"flyrpc", " slice ", "cluster slice", NULL},
    {"flyrpc", " keys ", "cluster keys", NULL},
    {"flyrpc", " join-token ", "cluster join-token", NULL},
    {"flyrpc", " audience ", "cluster audience", NULL},

    {"flyrpc", " up ", "deploy", NULL},
    {"flyrpc", " compose stack service ", "deploy",
     "It takes a Compose file, and other commands take APP/SERVICE."},
    {"flyrpc", " build push pull ", "deploy", "It builds or fetches the image for the hosts."},
    {"flyrpc", " init ", NULL,
     "an app needs no set-up before 'flyrpc deploy', and 'flynode init' creates a cluster"},
    {"flyrpc", " down ", NULL,
     "'flyrpc stop' stops an app, and 'flyrpc apps destroy APP' removes it but keeps its volumes"},
    {"flyrpc", " rm delete remove ", "destroy",
     "It destroys one VM; 'flyrpc apps destroy APP' destroys an app."},
    {"flyrpc", " create ", "launch", "It creates a VM; 'flyrpc deploy' creates an app."},
    {"flyrpc", " config ", NULL,
     "'flyrpc deploy --plan' shows the settings of a directory, and 'flyrpc apps settings' those "
     "of an app"},
    {"flyrpc", " shell console attach ", "exec", NULL},
    {"flyrpc", " show inspect info checks ips ", "status", NULL},
    {"flyrpc", " kill pause suspend ", "stop", NULL},
    {"flyrpc", " unpause resume ", "start", NULL},
    {"flyrpc", " certs cert ", "domains", NULL},
    {"flyrpc", " variables vars ", "env", "'flyrpc secrets' has the secret ones."},
    {"flyrpc", " ui ", "dash", NULL},
    {"flyrpc", " postgres pg mpg mysql mariadb redis ", "databases add", NULL},
    {"flyrpc", " sftp scp ", "cp", NULL},
    {"flyrpc", " port-forward tunnel ", "proxy", NULL},
    {"flyrpc", " logout ", "context remove", NULL},
    {"flyrpc", " auth ", "login", "'flyrpc context' lists and removes sign-ins."},
    {"flyrpc", " nodes node ", "members", NULL},
    {"flyrpc", " events ", "watch", NULL},
    {"flyrpc", " vms vm allocations reservations who squeue ", "list", NULL},
    {"flyrpc", " peers peer edges ", "members", NULL},
    {"flyrpc", " hosts inventory sinfo ", "machines", NULL},
    {"flyrpc", " allocate alloc acquire lock book salloc ", "reserve", NULL},
    {"flyrpc", " free unreserve unlock deallocate scancel ", "destroy",
     "It releases a reservation."},
    {"flyrpc", " renew prolong ", "extend", NULL},
    {"flyrpc", " rebook postpone ", "reschedule", NULL},
    {"flyrpc cluster", " status health info show ", NULL,
     "'flyrpc doctor' checks the cluster, and 'flyrpc members' lists its nodes"},
    {"flyrpc machines", " show status inspect info ", NULL,
     "'flyrpc machines --name NAME' shows a machine, and 'flyrpc list --machine NAME' its VMs"},
    {"flyrpc machines", " reserve allocate lock ", NULL, "'flyrpc reserve' reserves a machine"},
    {"flyrpc apps", " new ", "create", NULL},
    {"flyrpc apps", " rm delete remove ", "destroy", NULL},
    {"flyrpc databases", " rm delete remove destroy ", NULL,
     "a database is an app, which 'flyrpc apps destroy NAME' destroys"},
    {"flyrpc machines", " destroy delete kill stop start restart run clone ", NULL,
     "a machine is one of your computers, which 'flyrpc machines remove NAME' takes out of the "
     "cluster; 'flyrpc ps APP' lists an app's replicas, and 'flyrpc scale' changes their number"},
    {"flyrpc images", " rm delete remove ", "prune", "It removes all unused images."},
    {"flyrpc members", " rm delete remove ", NULL,
     "'flyrpc machines remove NAME' removes a machine with its node"},
    {"flyrpc users", " add create ", "invite", NULL},
    {"flyrpc volume", " create add ", NULL,
     "the first deploy that mounts a volume creates it, as in 'flyrpc deploy --volume data:/data'"},
    {"flyrpc volume", " inspect show snapshots ", "list", NULL},
    {"flyrpc secrets", " import create add ", "set", "Without names, it reads NAME=VALUE lines."},
    {"flyrpc env", " import create add ", "set", "Without names, it reads NAME=VALUE lines."},
    {"flyrpc regions", " show CODE ", NULL,
     "'flyrpc machines --region CODE' shows a region's machines, and 'flyrpc list --region CODE' "
     "its VMs"},
    {NULL, " delete destroy ", "remove", NULL},
    {NULL, " rm delete remove ", "unset", NULL},
    {NULL, " rm delete remove ", "revoke", NULL},
    {NULL, " inspect info status check ", "show", NULL},
    {NULL, " show ", "status", NULL},
    {NULL, " create ", "add", NULL},
};

static const struct familiar options[] = {
    {DEPLOY, " -a --app --project-name ", "--name", NULL},
    {DEPLOY, " --replicas ", "--count", NULL},
    {DEPLOY, " --dry-run ", "--plan", NULL},
    {DEPLOY, " -i ", "--image", NULL},
    {DEPLOY, " -p ", NULL,
     "--port is the program's HTTP port, --publish opens a port to everyone, and --name names the "
     "app"},
    {DEPLOY, " -v --mount ", NULL, "--volume NAME:PATH mounts a volume"},
    {DEPLOY, " -d ", NULL,
     "an app always runs in the background; --detach also skips the wait for its health"},
    {DEPLOY, " --remote-only --local-only --dockerfile ", NULL,
     "a deploy builds the Dockerfile that it finds, or the one that [build] in flylight.toml "
     "names"},
    {DEPLOY, " -c --config ", NULL,
     "a deploy reads flylight.toml or fly.toml in its directory; --file selects a Compose file"},
    {DEPLOY, " -m --vm-memory --vm-size --vm-cpus --cpus ", NULL,
     "use --memory with a unit, such as 512MB, and --cores"},
    {"flyrpc destroy", " -a --app ", NULL, "'flyrpc apps destroy APP' destroys an app"},
    {"flyrpc machines", " -a --app ", NULL, "'flyrpc ps APP' lists an app's replicas"},
    {"flyrpc logs", " --no-tail ", NULL, "the command ends by itself unless you add --follow"},
    {"flyrpc exec", " -C --command ", NULL, "give the program after --"},
    {"flyrpc run", " --rm -it -i -t ", NULL,
     "the replica is always temporary, and gets your input and terminal"},
    {"flyrpc run", " -d -p -v --name ", NULL,
     "this command runs a one-off program in an app; 'flyrpc deploy IMAGE' keeps an image running"},
    {"flyrpc launch", " --machine --host --node ", NULL, "--candidates NAME chooses the machine"},
    {"flyrpc reserve", " --machine --host --node ", NULL, "--candidates NAME chooses the machine"},
    {"flyrpc reserve", " --for --duration ", "--ttl", NULL},
    {"flyrpc reserve", " --note --reason --comment ", NULL,
     "--name tells others what a reservation is for, as in --name flaky-boot"},
    {"flyrpc machines cordon", " --at --until --ttl ", NULL,
     "a cordon begins now, and has no end; for a period, use 'flyrpc machines maintain NAME --at "
     "WHEN --until WHEN --reason TEXT'"},
    {"flyrpc machines cordon", " --device --gpu ", NULL,
     "a cordon closes a whole machine; to leave out one device, list the others in the column "
     "'devices' of the machines file, as in gpu=[0 1 3]"},
    {"flyrpc destroy", " --owner --user --subject ", NULL,
     "give the ids that 'flyrpc list --subject USER' shows, with --booked for bookings"},
    {"flyrpc list", " --user --owner ", "--subject", NULL},
    {"flyrpc list", " --mine ", NULL, "--subject USER lists one user's VMs"},
    {"flyrpc machines list", " --label ", NULL, "--where selects machines by their labels"},
    {NULL, " --cpus --cpu ", "--cores", NULL},
    {NULL, " -e ", "--env", NULL},
    {NULL, " -r ", "--region", NULL},
    {NULL, " -y ", "--yes", NULL},
};

static bool applies(const struct familiar *row, const char *command, const char *const *names,
                    size_t count)
{
    if (row->command != NULL) {
        return strcmp(row->command, command) == 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], row->meant + strspn(row->meant, "-")) == 0) {
            return true;
        }
    }
    return false;
}

static const struct familiar *find(const struct familiar *rows, size_t row_count,
                                   const char *command, const char *word, const char *const *names,
                                   size_t count)
{
    char spaced[32];

    if (strchr(word, ' ') != NULL ||
        (size_t)snprintf(spaced, sizeof spaced, " %s ", word) >= sizeof spaced) {
        return NULL;
    }
    /* In a row, CODE stands for any word in capitals. */
    if (word[0] != '\0' && word[strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0') {
        (void)snprintf(spaced, sizeof spaced, " CODE ");
    }
    for (size_t i = 0; i < row_count; i++) {
        if (strstr(rows[i].words, spaced) != NULL && applies(&rows[i], command, names, count)) {
            return &rows[i];
        }
    }
    return NULL;
}

const struct familiar *familiar_command(const char *command, const char *word,
                                        const char *const *names, size_t count)
{
    return find(commands, FLY_ARRAY_COUNT(commands), command, word, names, count);
}

const struct familiar *familiar_option(const char *command, const char *word,
                                       const char *const *names, size_t count)
{
    return find(options, FLY_ARRAY_COUNT(options), command, word, names, count);
}
