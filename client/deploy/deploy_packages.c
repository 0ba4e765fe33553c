#include "client/deploy/deploy_packages.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/app/app_parts.h"
#include "client/deploy/deploy_calls.h"
#include "client/deploy/deploy_side.h"
#include "client/lib/scratch.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { KEY_SIZE = 16, PATH_SIZE = SCRATCH_PATH_SIZE + 128, UNUSED_DAYS = 30 };

/* What says which packages there are. */
static const char *const manifests[] = {"package.json", "package-lock.json", "npm-shrinkwrap.json",
                                        ".npmrc",       "requirements.txt",  "pyproject.toml"};
static const char *const folders[] = {"node_modules", APP_PYTHON_PACKAGES};

struct packages {
    struct deploy_plan *plan;
    struct command *command;
    char root[SCRATCH_PATH_SIZE];
    bool once;                /* that goes afterwards */
    char cache[PATH_SIZE];    /* where they stay */
    char fresh[PATH_SIZE];    /* beside it, what a VM made */
    char note[PATH_SIZE];     /* beside it too, a link whose text is … */
    char arch[FLY_ARCH_SIZE]; /* … the processor that they were made on, as native ones must be */
    bool cached;
};

bool deploy_packages_may(const struct deploy_plan *plan, const struct command *command)
{
    const struct app *app = &plan->app;

    return app->kind == APP_PROGRAM && (app->npm[0] != '\0' || app->pip[0] != '\0') &&
           (deploy_claims(command).scopes & TOKEN_SCOPE_EXEC) != 0;
}

/* --- where they stay --- */

/* Packages that stand in the app's own folder, or are made by its own scripts, change with it. */
static bool names_own_files(const char *text)
{
    static const char *const signs[] = {"./", "file:", "link:", "workspace:", "install\"", "\n-"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        if (strstr(text, signs[i]) != NULL) {
            return true;
        }
    }
    return text[0] == '-';
}

static void make_key(const struct packages *p, char out[static 2 * KEY_SIZE + 1])
{
    const Fly__V1__HelloReply *hello = p->command->session.hello;
    const struct deploy_plan *plan = p->plan;
    const struct app *app = &plan->app;
    const struct dir *dir = &plan->input.program.dir;
    const char *const told[] = {app->npm, app->pip, hello != NULL ? hello->cluster : "",
                                plan->input.arch != NULL ? plan->input.arch : ""};
    char *text = malloc(APP_FILE_MAX);
    crypto_generichash_state state;
    struct fly_error ignored;
    uint8_t key[KEY_SIZE];
    bool own = false;

    FLY_CHECK(text != NULL);
    (void)crypto_generichash_init(&state, NULL, 0, sizeof key);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(told); i++) {
        (void)crypto_generichash_update(&state, (const uint8_t *)told[i], strlen(told[i]) + 1);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(manifests); i++) {
        const enum fly_status status = app_read(plan->source.path, manifests[i], text, &ignored);
        own = own || (status != FLY_OK && status != FLY_NOT_FOUND); /* too large to be looked at */
        (void)crypto_generichash_update(&state, (const uint8_t *)text, strlen(text) + 1);
        own = own || (strstr(manifests[i], "lock") == NULL && names_own_files(text));
    }
    if (own) {
        (void)crypto_generichash_update(&state, dir->digest, sizeof dir->digest);
    }
    (void)crypto_generichash_final(&state, key, sizeof key);
    fly_hex_encode(key, sizeof key, out);
    free(text);
}

/* Makes the folder with those above it. */
static bool make_folder(char *path)
{
    for (char *at = strchr(path + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(path, 0700);
        *at = '/';
    }
    return mkdir(path, 0700) == 0 || errno == EEXIST;
}

/* A folder that lasts, or one for this time alone. False: errno. */
static bool find_root(struct packages *p)
{
    const char *xdg = getenv("XDG_CACHE_HOME");
    const char *home = getenv("HOME");
    const bool told = xdg != NULL && xdg[0] == '/';

    if (told || (home != NULL && home[0] == '/')) {
        (void)snprintf(p->root, sizeof p->root, "%s%s/flylight/packages", told ? xdg : home,
                       told ? "" : "/.cache");
        if (make_folder(p->root) && access(p->root, W_OK) == 0) {
            return true;
        }
    }
    p->once = scratch_folder(p->root);
    return p->once;
}

static bool find_cache(struct packages *p)
{
    char key[2 * KEY_SIZE + 1];

    if (!find_root(p)) {
        return false;
    }
    make_key(p, key);
    (void)snprintf(p->cache, sizeof p->cache, "%s/%s", p->root, key);
    (void)snprintf(p->fresh, sizeof p->fresh, "%s.%d", p->cache, (int)getpid());
    (void)snprintf(p->note, sizeof p->note, "%s.arch", p->cache);
    p->cached = utimensat(AT_FDCWD, p->cache, NULL, 0) == 0;
    if (p->cached && utimensat(AT_FDCWD, p->note, NULL, AT_SYMLINK_NOFOLLOW) == 0 &&
        readlink(p->note, p->arch, sizeof p->arch - 1) > 0) {
        p->plan->input.program.arch = p->arch;
    }
    scratch_remove_old(p->root, UNUSED_DAYS);
    return p->cached || mkdir(p->fresh, 0700) == 0;
}

/* --- the VM that makes them --- */

static void keep_arch(struct packages *p, char *machine)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name_prefix = machine;
    if (command_try(p->command, &rpc_edge_machines, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ListMachinesReply *told = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; i < told->n_machines; i++) {
            const Fly__V1__Machine *one = told->machines[i];
            if (strcmp(one->name, machine) == 0 && one->host != NULL &&
                fly_copy_string(p->arch, sizeof p->arch, one->host->arch) && p->arch[0] != '\0') {
                p->plan->input.program.arch = p->arch;
            }
        }
    }
    rpc_reply_fini(&reply);
}

/* All that the app's folder has become, or its packages alone, into p->fresh. */
static int make(struct packages *p)
{
    static char script[APP_SCRIPT_SIZE + 256];
    static char steps[APP_SCRIPT_SIZE];
    char *words[] = {"sh", "-c", script, NULL};
    const bool builds = p->plan->app.build_npm[0] != '\0';
    char machine[FLY_NAME_SIZE] = "";
    int ended = 0;

    app_script_install(&p->plan->app, !p->cached, steps);
    (void)snprintf(
        script, sizeof script,
        "{ export HOME=/data d=/data/flylight; mkdir $d && cp -R /app $d/app && chmod -R "
        "u+w $d/app && cd $d/app%s || exit; } >&2; %s",
        steps,
        builds ? "tar -c -f - ."
               : "find node_modules " APP_PYTHON_PACKAGES
                 " -maxdepth 0 2>/dev/null | tar -c -f - -T -");
    struct launch_input input = p->plan->input;
    /* what packages bring along runs too */
    input.program.variables = variables_open(&p->plan->input.program.variables);
    int code = deploy_side_unpack(p->command, &input, words, p->fresh, &ended, machine);
    if (code == EXIT_DONE && ended != 0) {
        command_say(p->command, "the app's packages could not be installed");
        code = EXIT_ERROR;
    }
    if (code == EXIT_DONE) {
        keep_arch(p, machine);
    }
    return code;
}

/* Another one may have made them meanwhile: either will do. */
static void keep(struct packages *p)
{
    char from[PATH_SIZE + 32];
    char to[PATH_SIZE + 32];
    char made[PATH_SIZE + 8];

    if (p->cached) {
        return;
    }
    (void)snprintf(made, sizeof made, "%s.new", p->fresh);
    (void)mkdir(made, 0700);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(folders); i++) {
        (void)snprintf(from, sizeof from, "%s/%s", p->fresh, folders[i]);
        (void)snprintf(to, sizeof to, "%s/%s", made, folders[i]);
        (void)rename(from, to);
    }
    if (rename(made, p->cache) != 0) {
        scratch_remove(made);
        return;
    }
    (void)unlink(p->note);
    if (p->arch[0] != '\0' && symlink(p->arch, p->note) != 0) {
        command_say(p->command, "%s: %s; use --arch %s in later deploys", p->note, strerror(errno),
                    p->arch);
    }
}

/* --- the whole --- */

/* What stands for the app now goes along instead of its folder. */
static enum fly_status pack(struct packages *p, const char *folder, const char *with)
{
    struct dir *dir = &p->plan->input.program.dir;
    struct fly_error error = {0};

    (void)fclose(dir->archive);
    dir->path = folder;
    dir->with = with;
    if (dir_pack(dir, &error) != FLY_OK) {
        command_say(p->command, "the app with its packages: %s", error.text);
    }
    return error.status;
}

int deploy_packages(struct deploy_plan *plan, struct command *command, bool *installs)
{
    static struct packages p;
    const bool builds = plan->app.build_npm[0] != '\0';
    int code = EXIT_DONE;

    p = (struct packages){.plan = plan, .command = command};
    if (!find_cache(&p)) {
        command_say(command, "cannot store packages: %s", strerror(errno));
        return EXIT_ERROR;
    }
    if (p.cached && builds) { /* it is built with them */
        code = mkdir(p.fresh, 0700) == 0 && pack(&p, plan->source.path, p.cache) == FLY_OK
                   ? EXIT_DONE
                   : EXIT_ERROR;
    }
    if (code == EXIT_DONE && (!p.cached || builds)) {
        code = make(&p);
    }
    if (code == EXIT_DONE) {
        keep(&p);
        enum fly_status status = pack(&p, builds ? p.fresh : plan->source.path, p.cache);
        *installs = status == FLY_INVALID_ARGUMENT;
        status = *installs ? pack(&p, plan->source.path, NULL) : status;
        code = status == FLY_OK ? EXIT_DONE : EXIT_ERROR;
        app_script(&plan->app, *installs, plan->script);
    }
    scratch_remove(p.once ? p.root : p.fresh);
    return code;
}
