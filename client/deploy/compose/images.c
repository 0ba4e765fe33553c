#include "client/deploy/compose/images.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/say.h"
#include "client/deploy/builder/host_build.h"
#include "client/deploy/compose/local_path.h"
#include "client/deploy/compose/mount_list.h"
#include "client/deploy/compose/service_arguments.h"
#include "client/deploy/compose/values.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/untracked_files.h"
#include "client/deploy/prepare/left_out.h"
#include "client/deploy/rollout/front_page.h"
#include "client/deploy/source/source.h"
#include "client/lib/advice.h"
#include "client/source/files/placeholders.h"
#include "client/source/files/secret_files.h"
#include "client/source/image/edge_fetch.h"
#include "client/workload/host_arch.h"

struct loading {
    const struct stack *stack;
    struct command *command;
    const char *arch;
    const struct deploy_plan *plan;
    struct deploy_target *target;
    const char *pull; /* overrides each service's pull_policy; may be NULL */
    struct deploy *deploy;
};

/* In the order of loading: a later service may use the image of an earlier one. */
enum source {
    SOURCE_BUILD,
    SOURCE_TAG,   /* whatever the tag names now */
    SOURCE_LIVE,  /* the image that the service already has */
    SOURCE_OTHER, /* another service's image of the same name, or else the tag */
    SOURCE_COUNT,
};

/* "arm64" for "linux/arm64/v8". NULL: any. */
static const char *arch_of(const struct loading *l, const struct stack_service *service)
{
    const char *platform = value_member(service->config, "platform");
    const char *name = platform + (strncmp(platform, "linux/", 6) == 0 ? 6 : 0);

    name = stack_format("%.*s", (int)strcspn(name, "/"), name);
    if (name[0] == '\0' || strcmp(name, "linux") == 0) {
        return l->arch;
    }
    return strcmp(name, "x86_64") == 0 ? "amd64" : strcmp(name, "aarch64") == 0 ? "arm64" : name;
}

/* Where a build's context and Dockerfile are; NULL: missing. */
struct build_paths {
    const char *context;
    const char *file;
};

static const char *context_text(const struct stack_service *service)
{
    return value_text(stack_get(SERVICE_KEY(service, "build", "context")));
}

static bool has_git_context(const struct stack_service *service)
{
    return strstr(context_text(service), "://") != NULL ||
           strncmp(context_text(service), "git@", strlen("git@")) == 0;
}

/* `place` gives the directory that `context` starts at, and the limits of the search. */
static struct build_paths find_paths(const struct stack_service *service, const struct stack *place,
                                     const char *context)
{
    const char *file = value_text(stack_get(SERVICE_KEY(service, "build", "dockerfile")));
    struct build_paths paths = {local_path_find(place, context[0] != '\0' ? context : ".").real,
                                NULL};

    if (paths.context != NULL &&
        stack_get(SERVICE_KEY(service, "build", "dockerfile_inline")) != NULL) {
        paths.file = "dockerfile_inline";
    } else if (paths.context != NULL) {
        paths.file =
            local_path_find(place, local_path_of_dockerfile(place, paths.context, file)).real;
    }
    return paths;
}

/* The context is URL[#[BRANCH][:DIRECTORY]]. */
static struct build_paths clone_context(const struct stack_service *service)
{
    const char *text = context_text(service);
    const char *rest = text + strcspn(text, "#");
    const char *url = stack_format("%.*s", (int)(rest - text), text);

    rest += *rest == '#';
    const size_t size = strcspn(rest, ":");
    const char *branch = size > 0 ? stack_format("%.*s", (int)size, rest) : NULL;
    struct stack clone = {.root = NULL};
    if (service->stack->root != NULL && !deploy_source_is_open(url)) {
        command_usage("%s: a cloned project can build only from https URLs without a password: "
                      "deploy it from a local clone",
                      service->name);
    }
    clone.directory = local_path_find(&clone, deploy_source_clone(url, false, branch)).real;
    clone.root = clone.directory;
    (void)placeholders_warn(clone.directory, true);
    return find_paths(service, &clone, rest + size + (rest[size] == ':'));
}

static bool can_build(const struct stack_service *service)
{
    return has_git_context(service)
               ? !service->stack->isolated
               : find_paths(service, service->stack, context_text(service)).file != NULL;
}

/* A project that names an image too may come without its sources. */
static bool is_built(const struct stack_service *service)
{
    if (stack_get(SERVICE_KEY(service, "build")) == NULL || stack_pulls_first(service)) {
        return false;
    }
    return value_member(service->config, "image")[0] == '\0' ||
           (can_build(service) &&
            strcmp(value_member(service->config, "pull_policy"), "always") != 0);
}

/* A variable without a value leaves the Dockerfile's default. The caller frees the object. */
static json_t *collect_arguments(const struct loading *l, const struct stack_service *service)
{
    json_t *all = json_object();
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(stack_get(SERVICE_KEY(service, "build", "args")), name, value)
    {
        if (!json_is_null(value)) {
            (void)json_object_set_new(all, name, json_string(value_text(value)));
        }
    }
    (void)json_object_update(all, l->plan->build_args);
    return all;
}

static char *make_tag(const struct stack_service *service)
{
    char *tag = stack_format("%.40s-%.40s-image", service->stack->app, service->name);

    for (char *at = tag; *at != '\0'; at++) {
        *at = (char)(isalnum((unsigned char)*at) ? tolower((unsigned char)*at) : '-');
    }
    return tag;
}

static struct builder_request request_of(const struct loading *l,
                                         const struct stack_service *service)
{
    return (struct builder_request){.command = l->command,
                                    .options = &l->plan->builder,
                                    .app = &l->plan->input,
                                    .arch = arch_of(l, service),
                                    .isolated = l->plan->isolated};
}

static const char *inline_text(const struct stack_service *service)
{
    return json_string_value(stack_get(SERVICE_KEY(service, "build", "dockerfile_inline")));
}

/* A clone has only tracked files, so it has no .env that a release could lose. */
static json_t *withhold_from_clone(const struct loading *l, const struct stack_service *service,
                                   const struct build_paths *paths)
{
    struct context context = {.root = paths->context, .dockerfile = paths->file};
    struct fly_error ignored = {0}; /* the build reports it */

    (void)context_load(&context, &ignored);
    json_t *files = persistent_hold(secret_files_withhold(&context, &context.ignore, false));
    left_out_report(l->deploy,
                    &(struct left_out){files, context.root,
                                       .shown = stack_format("%s's repository", service->name)},
                    NULL);
    context_fini(&context);
    return files;
}

static enum fly_status build(const struct loading *l, const struct stack_service *service,
                             struct image *image, struct fly_error *error)
{
    const json_t *settings = stack_get(SERVICE_KEY(service, "build"));
    const char *target = value_member(settings, "target");
    const struct builder_request request = request_of(l, service);
    const struct build_paths paths =
        has_git_context(service) ? clone_context(service)
                                 : find_paths(service, service->stack, context_text(service));

    if (paths.file == NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the repository lacks the Dockerfile");
    }
    const struct dockerfile_build job = {
        .context = paths.context,
        .file = paths.file,
        .withheld =
            has_git_context(service) ? withhold_from_clone(l, service, &paths) : service->withheld,
        .text = inline_text(service),
        .target = target[0] != '\0' ? target : NULL,
        .args = collect_arguments(l, service),
        .name = make_tag(service),
        .cloned = service->stack->root != NULL || has_git_context(service),
        .pull = l->pull != NULL ? strcmp(l->pull, "always") == 0
                                : value_is_true(json_object_get(settings, "pull")),
        .no_cache = value_is_true(json_object_get(settings, "no_cache"))};

    command_step(l->command, "build", service->name, "%s: building the image", service->name);
    const char *file =
        builder_build(&request, &job, deploy_target_find_workload(l->target, service->name), error);
    json_decref(job.args);
    if (file == NULL) {
        return error->status;
    }
    const enum fly_status status = image_read(image, file, request.arch, error);
    image->name = stack_format("%s-%s", service->stack->app, service->name);
    return status == FLY_OK ? status : fly_error_wrap(error, "the built image");
}

static enum fly_status pull(const struct loading *l, const struct stack_service *service,
                            struct image_live live, struct image *image, struct fly_error *error)
{
    const char *name = value_member(service->config, "image");
    struct fly_error why = {0};

    if (live.pull == IMAGE_PULL_MISSING) {
        command_say(l->command, "%s: keeping its version of %s; %s updates it", service->name, name,
                    ADVISE_SETTING("pull", "always"));
    } else {
        command_say(l->command, "%s: looking up %s", service->name, name);
    }
    const enum fly_status status =
        image_read_registry(image, name, arch_of(l, service), live, &why);
    image->name = name;
    return status == FLY_OK ? status : fly_error_set(error, status, "%.100s %s", name, why.text);
}

static bool same_value(const struct stack_service *a, const struct stack_service *b,
                       const char *key)
{
    const json_t *first = json_object_get(a->config, key);
    const json_t *second = json_object_get(b->config, key);

    return first == second || json_equal(first, second);
}

/* Another service may build the image that this one names. NULL: none has it yet. */
static const struct image *find_loaded(const struct stack_service *service, bool built)
{
    for (size_t i = 0; i < service->stack->count; i++) {
        const struct stack_service *other = &service->stack->services[i];
        if (other->image != NULL && same_value(service, other, "platform") &&
            same_value(service, other, built ? "build" : "image")) {
            return other->image;
        }
    }
    return NULL;
}

/* The project builds the image, or pulls it in place of a build. */
static bool is_own_image(const struct stack_service *service)
{
    for (size_t i = 0; i < service->stack->count; i++) {
        const struct stack_service *other = &service->stack->services[i];
        const bool builds = is_built(other) || stack_pulls_first(other);
        if (builds && same_value(service, other, "platform") &&
            same_value(service, other, "image")) {
            return true;
        }
    }
    return false;
}

/* As under Docker, a tag that has moved changes no service unless the user asks for that. */
static int choose_source(const struct loading *l, const struct stack_service *service,
                         enum source *source, struct image_live *before)
{
    const char *policy = l->pull != NULL ? l->pull : value_member(service->config, "pull_policy");
    const char *name = value_member(service->config, "image");
    const char *arch = arch_of(l, service);
    const Fly__V1__AppProcess *live = deploy_target_live(l->target, service->name);
    struct deploy_process process = {.count = 0};

    *before = (struct image_live){.pull = IMAGE_PULL_ALWAYS};
    *source = is_built(service)               ? SOURCE_BUILD
              : strcmp(policy, "always") == 0 ? SOURCE_TAG
                                              : SOURCE_OTHER;
    if (*source == SOURCE_BUILD || live == NULL || l->target->current == NULL) {
        return EXIT_DONE;
    }
    const bool keeps =
        *source == SOURCE_OTHER && strchr(name, '@') == NULL && !is_own_image(service);
    if (!keeps) { /* the live image only saves requests */
        before->workload = deploy_target_find_workload(l->target, service->name);
        return EXIT_DONE;
    }
    const int code = deploy_target_load_live(l->target, &process, live);
    const Fly__V1__Image *image = code == EXIT_DONE ? process.program->workload.image : NULL;
    if (image != NULL && image->manifest[0] != '\0' && strcmp(image->name, name) == 0 &&
        (arch == NULL || strcmp(arch, live->arch) == 0)) {
        *source = SOURCE_LIVE;
        *before = (struct image_live){&process.program->workload, IMAGE_PULL_MISSING};
    }
    return code;
}

static int load(const struct loading *l, struct stack_service *service, bool built,
                struct image_live live)
{
    struct failure failure = {.connected = true};
    struct fly_error error = {0};

    service->image = live.pull != IMAGE_PULL_MISSING ? find_loaded(service, built) : NULL;
    if (service->image != NULL) {
        return EXIT_DONE;
    }
    struct image *image = deploy_allocate(sizeof *image);
    failure.status =
        built ? build(l, service, image, &error) : pull(l, service, live, image, &error);
    if (failure.status != FLY_OK && stack_pulls_first(service) && can_build(service) &&
        !session_interrupted()) {
        command_say(l->command, "%s: %s", service->name, error.text);
        image_fini(image);
        built = true;
        failure.status = build(l, service, image, &error);
    }
    if (failure.status == FLY_OK) {
        service->image = image;
        return EXIT_DONE;
    }
    if (image->can_stay) {
        (void)snprintf(failure.hint, sizeof failure.hint, "%.200s keeps the running image",
                       ADVISE_SETTING("pull", "missing"));
    }
    (void)snprintf(failure.message, sizeof failure.message, "%.150s: %s",
                   stack_origin(SERVICE_KEY(service, built ? "build" : "image")), error.text);
    return command_fail_as(l->command, &failure,
                           session_interrupted()                             ? EXIT_INTERRUPTED
                           : built || failure.status == FLY_INVALID_ARGUMENT ? EXIT_USAGE
                                                                             : EXIT_ERROR);
}

static struct loading loading_of(const struct stack *stack, struct deploy *d)
{
    return (struct loading){stack,   d->command, d->plan.input.arch, &d->plan, &d->target,
                            d->pull, d};
}

static const char *why_not_buildable(const struct stack_service *service)
{
    return has_git_context(service)
               ? "only flyrpc deploy without --isolated clones a build's context"
               : "the context or its Dockerfile does not exist";
}

void images_plan(const struct stack *stack, struct deploy *d)
{
    const struct loading l = loading_of(stack, d);

    for (size_t i = 0; i < stack->count; i++) {
        struct stack_service *service = &stack->services[i];
        if (!is_built(service)) {
            continue;
        }
        if (!can_build(service)) { /* no file can be added to an upload after its plan */
            (stack->isolated ? stack_refuse : stack_miss)(SERVICE_KEY(service, "build"), "%s",
                                                          why_not_buildable(service));
            continue;
        }
        const struct builder_request request = request_of(&l, service);
        const struct dockerfile_build job = {
            /* a plan clones nothing */
            .file = has_git_context(service)
                        ? NULL
                        : find_paths(service, stack, context_text(service)).file,
            .text = has_git_context(service) ? "" : inline_text(service)};
        json_t *described = builder_plan(&request, &job);
        service->builder = described != NULL ? persistent_hold(described) : NULL;
    }
}

bool images_load_context(const struct stack_service *service, struct context *context)
{
    struct fly_error ignored = {0}; /* the build reports it */

    *context = (struct context){.untrusted = service->stack->root != NULL};
    if (!is_built(service) || has_git_context(service) || !can_build(service)) {
        return false;
    }
    const struct build_paths paths = find_paths(service, service->stack, context_text(service));
    context->root = paths.context;
    context->dockerfile = paths.file;
    return context_load(context, &ignored) == FLY_OK;
}

/* Compose has made the path absolute. */
static const char *show_context(const struct stack_service *service, const char *root)
{
    const char *below = mount_path_below(root, service->stack->directory);

    return below == NULL ? root : below[0] == '\0' ? "." : below;
}

static void survey_context(struct stack_service *service, struct deploy *d)
{
    struct context context;

    if (images_load_context(service, &context)) {
        context.is_commit = deploy_source_is_commit(&d->plan.source);
        const Fly__V1__Workload *live = deploy_target_find_workload(&d->target, service->name);
        const struct left_out left = {
            .files = persistent_hold(secret_files_withhold(&context, &context.ignore, false)),
            .root = context.root,
            .shown = show_context(service, context.root),
            .is_running =
                d->target.current != NULL && deploy_target_live(&d->target, service->name) != NULL,
            .live = live != NULL ? live->release : NULL};
        left_out_report(d, &left, NULL);
        service->withheld = left.files;
        front_page_add_source(&d->target, &context);
        service->process.untracked = untracked_files_find(&context, service->stack->is_clone);
    }
    context_fini(&context);
}

static int take_arguments(struct stack_service *service, struct deploy *d)
{
    struct fly_error ignored = {0}; /* the build reports it */

    if (has_git_context(service)) {
        return service_arguments_take(service, d, NULL);
    }
    const struct build_paths paths = find_paths(service, service->stack, context_text(service));
    char *text = dockerfile_read(&(struct dockerfile_build){.context = paths.context,
                                                            .file = paths.file,
                                                            .text = inline_text(service)},
                                 &ignored);
    survey_context(service, d);
    const int code = service_arguments_take(service, d, text);
    free(text);
    return code;
}

int images_load(const struct stack *stack, struct deploy *d)
{
    const struct loading l = loading_of(stack, d);
    enum source sources[DEPLOY_PROCESSES_MAX];
    struct image_live live[DEPLOY_PROCESSES_MAX];
    bool builds = false;
    int code = EXIT_DONE;

    for (size_t i = 0; i < stack->count; i++) {
        const struct stack_service *service = &stack->services[i];
        if (is_built(service) && !can_build(service)) {
            command_usage("%s: %s", stack_origin(SERVICE_KEY(service, "build")),
                          why_not_buildable(service));
        }
        builds = builds || is_built(service);
    }
    if (d->plan.build_args != NULL && !builds) {
        command_usage("--build-arg requires a service that is built");
    }
    if (!builds && (d->plan.builder.place != BUILDER_NOWHERE || d->plan.builder.timeout_ms != 0)) {
        command_say(l.command, "--builder and --build-timeout are ignored: no image is built");
    }
    for (size_t i = 0; i < stack->count && code == EXIT_DONE; i++) {
        code = is_built(&stack->services[i]) ? take_arguments(&stack->services[i], d) : EXIT_DONE;
    }
    if (builds && code == EXIT_DONE) {
        service_arguments_say_dropped(stack, d);
    }
    host_arch_guide_images(l.command);
    edge_fetch_allow(&l.command->session);
    for (size_t i = 0; i < stack->count && code == EXIT_DONE; i++) {
        code = choose_source(&l, &stack->services[i], &sources[i], &live[i]);
    }
    for (enum source source = SOURCE_BUILD; source < SOURCE_COUNT; source++) {
        for (size_t i = 0; i < stack->count && code == EXIT_DONE; i++) {
            if (sources[i] == source) {
                code = load(&l, &stack->services[i], source == SOURCE_BUILD, live[i]);
            }
        }
    }
    return code;
}
