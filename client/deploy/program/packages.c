#include "client/deploy/program/packages.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/cli/arguments.h"
#include "client/cli/say.h"
#include "client/deploy/builder/cache.h"
#include "client/deploy/builder/registry.h"
#include "client/deploy/builder/side.h"
#include "client/deploy/builder/site.h"
#include "client/deploy/deploy_calls.h"
#include "client/deploy/plan/app_image.h"
#include "client/lib/advice.h"
#include "client/source/files/secret_files.h"
#include "client/source/image/image.h"
#include "client/workload/site_secrets.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

/* Limits of the temporary VM, unless the app's own are higher. */
#define BUILD_MEMORY UINT64_C(4000000000)
#define BUILD_DISK UINT64_C(4000000000)

/* Present in a result that consists of the packages only. */
#define ONLY_PACKAGES APP_TOOLS "/cached"

/* The app is built at the path where it will run, because some tools record absolute paths. */
static const char enter[] = "export HOME=/data d=" START_SCRIPT_HOME "; " REGISTRY_SCRIPT
                            "mkdir $d && cp -R /app $d/app && chmod -R u+w $d/app && cd $d/app && "
                            "rm -rf " APP_TOOLS;

/* Archive tools restore owners if they run as root, which fails for IDs that the VM does not have.
 * $3 has the steps. */
static const char run_steps[] =
    " && as='setpriv --reuid=65534 --regid=65534 --clear-groups' && "
    "if $as true 2>/dev/null; then chown -hR 65534:65534 /data; else as=; fi && "
    "touch $d/began && "
    "$as sh -c \"true$3\"";

#define SEND_TREE "rm -f .npmrc; tar -c -f - ."
/* Sends only the directories in $1. A dependency's postinstall script may read or write the app's
 * files, as Prisma's does, so it rules that out. */
static const char send_packages[] =
    "if grep -rqsE --include=package.json '\"(pre|post)install\" *:' ${1#" APP_TOOLS
    "} /dev/null; then " SEND_TREE "; else touch " ONLY_PACKAGES
    "; ls -d $1 2>/dev/null | tar -c -f - -T -; fi";

struct packages {
    struct deploy_plan *plan;
    struct command *command;
    struct variables variables; /* of the build */
    struct package_cache cache;
};

bool deploy_packages_may(const struct deploy_plan *plan, const struct command *command)
{
    const struct app *app = &plan->app;
    const bool may_exec = (deploy_claims(command).scopes & TOKEN_SCOPE_EXEC) != 0;

    if (app->kind == APP_SITE && app_has_dockerfile(app)) {
        return true;
    }
    if (app->kind == APP_SITE && app_has_steps(app) && !may_exec) {
        command_usage("building this site requires a token with the scope exec: use such a token, "
                      "or build the site yourself and deploy its output directory");
    }
    return (app->kind == APP_PROGRAM || app->kind == APP_SITE) && app_has_steps(app) && may_exec;
}

static void keep_arch(struct packages *p, char *machine)
{
    Fly__V1__ListMachinesRequest request = FLY__V1__LIST_MACHINES_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.name_prefix = machine;
    if (command_try(p->command, &rpc_edge_machines, &request.base, &reply, NULL) == FLY_OK) {
        const Fly__V1__ListMachinesReply *told = (const Fly__V1__ListMachinesReply *)reply.message;
        for (size_t i = 0; i < told->n_machines; i++) {
            const Fly__V1__Machine *one = told->machines[i];
            if (strcmp(one->name, machine) == 0 && one->host != NULL) {
                (void)fly_copy_string(p->cache.arch, sizeof p->cache.arch, one->host->arch);
            }
        }
    }
    rpc_reply_fini(&reply);
}

/* A build shares its host's CPU and memory, whatever the app's replicas reserve. */
static void set_build_size(struct launch_input *input, const struct app *app)
{
    Fly__V1__Workload *workload = &input->program.workload;

    input->cores = 1;
    workload->tmp_on_disk = false; /* its steps set TMPDIR */
    input->reserved = (struct reservation){0, VM_SIZE_RESERVED};
    input->memory_bytes = input->memory_bytes > BUILD_MEMORY ? input->memory_bytes : BUILD_MEMORY;
    /* a host must have room for all of a stated size, which a mere installation does not need */
    if (app->build_npm[0] != '\0' && workload->disk_bytes < BUILD_DISK) {
        workload->disk_bytes = BUILD_DISK;
    }
}

static void say_failure(const struct packages *p, const struct launch_input *input, int ended)
{
    if (ended == 128 + SIGKILL) {
        command_say(
            p->command,
            "the build was killed, probably at its memory limit of %ju MB: raise the limit with %s",
            (uintmax_t)(input->memory_bytes / 1000000), ADVISE_SETTING("memory", "shared:SIZE"));
    } else {
        command_say(p->command, "the build failed with exit code %d; nothing was deployed", ended);
        command_say(p->command,
                    "the build used the host's programs; if they are too old, deploy with %s",
                    ADVISE_SETTING("runtime", "image"));
    }
}

/* Runs the app's steps in a temporary VM, and unpacks the result into cache.fresh. */
static int build(struct packages *p)
{
    static char script[APP_SCRIPT_SIZE];
    static char steps[APP_SCRIPT_SIZE];
    const struct app *app = &p->plan->app;
    const bool whole = app->installs_own || app->build_npm[0] != '\0';
    char argument[APP_WORD_SIZE + 2] = "";
    char *words[] = {"sh",  "-c", script, "sh", argument, app->single_page ? "yes" : "",
                     steps, NULL};
    struct launch_input input = p->plan->input;
    char machine[FLY_NAME_SIZE] = "";
    int ended = 0;

    if (mkdir(p->cache.fresh, 0700) != 0) {
        command_say(p->command, "%s: %s", p->cache.fresh, strerror(errno));
        return EXIT_ERROR;
    }
    if (app->kind != APP_SITE) {
        (void)snprintf(argument, sizeof argument, "%s %s %s", APP_TOOLS,
                       app->npm[0] != '\0' ? "node_modules" : "",
                       app->pip[0] != '\0' ? APP_PYTHON_PACKAGES : "");
    } else {
        app_site_directory(app, argument);
    }
    app_script_install(app, steps);
    (void)snprintf(script, sizeof script, "{ %s%s || exit; } >&2; %s", enter, run_steps,
                   app->kind == APP_SITE ? app_site_script
                   : whole               ? SEND_TREE
                                         : send_packages);
    input.program.variables = p->variables;
    set_build_size(&input, app);
    command_step(p->command, "build", NULL, "building in a temporary VM");
    int code = deploy_side_build(p->command, &input, words, p->cache.fresh, &ended, machine);
    if (code == EXIT_DONE && ended != 0) {
        say_failure(p, &input, ended);
        code = EXIT_ERROR;
    }
    if (code == EXIT_DONE && app->kind != APP_SITE) {
        keep_arch(p, machine);
    }
    return code;
}

static int build_site_image(const struct packages *p)
{
    const struct deploy_plan *plan = p->plan;
    struct fly_error error = {0};
    const char *archive = app_image_build(plan, p->command);

    if (mkdir(p->cache.fresh, 0700) != 0) {
        command_say(p->command, "%s: %s", p->cache.fresh, strerror(errno));
        return EXIT_ERROR;
    }
    if (site_image_unpack(archive, p->cache.fresh, &error) != FLY_OK) {
        command_say(p->command, "the built site %s; nothing was deployed", error.text);
        return EXIT_ERROR;
    }
    return EXIT_DONE;
}

/* Makes `dir` the files of the release. */
static enum fly_status pack(struct packages *p, struct dir dir)
{
    struct dir *release = &p->plan->input.program.dir;
    struct fly_error error = {0};

    if (release->archive != NULL) {
        (void)fclose(release->archive);
    }
    *release = dir;
    if (dir_pack(release, &error) != FLY_OK) {
        command_say(p->command, "the built app: %s", error.text);
    }
    return error.status;
}

static int release_site(struct packages *p)
{
    static struct context site; /* the release borrows it */
    struct fly_error error = {0};

    if (languages_check_site(&p->plan->app, p->cache.fresh, &error) != FLY_OK) {
        command_say(p->command, "%s", error.text);
        return EXIT_ERROR;
    }
    p->plan->input.program.workload.n_command = 0;
    json_t *notes = json_array();
    context_fini(&site);
    site = (struct context){.root = p->cache.fresh};
    site_secrets_withhold(&site, &p->plan->source.context, &p->plan->input.program.variables,
                          notes);
    for (size_t i = 0; i < json_array_size(notes); i++) {
        command_say(p->command, "%s", json_string_value(json_array_get(notes, i)));
    }
    json_decref(notes);
    return pack(p, (struct dir){.path = p->cache.fresh, .context = &site}) == FLY_OK ? EXIT_DONE
                                                                                     : EXIT_ERROR;
}

/* The source with the cached packages. .npmrc may contain a token, and only the build needs it. */
static struct dir with_packages(const struct packages *p, struct dir source)
{
    static const char *names[16] = {".npmrc", APP_TOOLS};
    size_t count = 2;

    for (const char *const *name = source.without; name != NULL && *name != NULL; name++) {
        FLY_CHECK(count + 1 < FLY_ARRAY_COUNT(names));
        names[count++] = *name;
    }
    names[count] = NULL;
    source.without = names;
    source.with = p->cache.entry;
    return source;
}

static int release_program(struct packages *p, bool *installs)
{
    const struct dir source = p->plan->input.program.dir;
    const bool cached = p->cache.hit || app_has(p->cache.fresh, ONLY_PACKAGES);

    if (cached && !p->cache.hit && !package_cache_store(&p->cache)) {
        command_say(p->command, "%s: %s", p->cache.entry, strerror(errno));
        return EXIT_ERROR;
    }
    enum fly_status status =
        pack(p, cached ? with_packages(p, source) : (struct dir){.path = p->cache.fresh});
    *installs = status == FLY_INVALID_ARGUMENT;
    if (*installs) {
        command_say(p->command, "each replica will install the packages itself");
        struct context *files = &p->plan->source.context;
        json_t *borrowed = secret_files_withhold(files, &files->ignore, false);
        if (json_object_size(borrowed) > 0) {
            command_say(p->command, "the deploy leaves out .npmrc, which has a token; to include "
                                    "the file, add '!.npmrc' to .flylightignore");
        }
        json_decref(borrowed);
        status = pack(p, source);
    }
    if (p->cache.arch[0] != '\0') {
        p->plan->input.program.arch = p->cache.arch;
    }
    app_script(&p->plan->app, *installs, p->plan->script);
    return status == FLY_OK ? EXIT_DONE : EXIT_ERROR;
}

static void say_cached(const struct packages *p)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    char *rest = NULL;

    FLY_CHECK(text != NULL);
    command_say(p->command, "the dependencies are unchanged: using the cached packages");
    (void)app_read(p->cache.entry, APP_WARNINGS, text, &ignored);
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        command_say(p->command, "%s", line);
    }
    free(text);
}

int deploy_packages(struct deploy_plan *plan, struct command *command, bool *installs)
{
    static struct packages p;
    const Fly__V1__HelloReply *hello = command->session.hello;
    int code = EXIT_DONE;

    /* The scripts of third-party packages run in the build, so it gets none of the app's secrets.
     */
    p = (struct packages){.plan = plan,
                          .command = command,
                          .variables = variables_without_secrets(&plan->input.program.variables)};
    if (!plan->isolated) {
        registry_add(&p.variables, &plan->app);
    }
    const struct package_inputs inputs = {&plan->app, plan->source.path,
                                          hello != NULL ? hello->cluster : "", plan->input.arch,
                                          &p.variables};
    if (!package_cache_open(&p.cache, &inputs)) {
        command_say(command, "cannot store packages: %s", strerror(errno));
        return EXIT_ERROR;
    }
    if (app_has_dockerfile(&plan->app)) {
        code = build_site_image(&p);
    } else if (p.cache.hit) {
        say_cached(&p);
    } else {
        code = build(&p);
    }
    if (code == EXIT_DONE) {
        code = plan->app.kind == APP_SITE ? release_site(&p) : release_program(&p, installs);
    }
    package_cache_close(&p.cache);
    return code;
}
