#include "client/deploy/source/write.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/print.h"
#include "proto/base/check.h"

/* The new file replaces .dockerignore, so it repeats those patterns. The caller frees the text. */
static char *list_patterns(const struct context *context)
{
    const char *path = NULL;
    const json_t *value = NULL;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    (void)fputs("**/.env\n**/.env.local\n", out);
    for (size_t i = 0; i < context->ignore.count; i++) {
        (void)fprintf(out, "%s%s\n", context->ignore.rules[i].includes ? "!" : "",
                      context->ignore.rules[i].pattern);
    }
    (void)fputs(app_has(context->root, "symfony.lock") ? "!.env\n**/.git\n" : "**/.git\n", out);
    for (const char *const *name = context->without; name != NULL && *name != NULL; name++) {
        (void)fprintf(out, "%s\n", *name);
    }
    json_object_foreach(context->withheld, path, value)
    {
        for (const char *at = path; *at != '\0'; at++) {
            const bool special = strchr("*?[\\", *at) != NULL;
            const bool unwritable = (unsigned char)*at <= ' ' || (at == path && strchr("#!", *at));
            (void)fprintf(out, "%s%c", special ? "\\" : "", unwritable ? '?' : *at);
        }
        (void)fputc('\n', out);
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}

/* Returns 0 or an errno value, and leaves no partial file. */
static int create(const char *path, const char *text)
{
    FILE *file = fopen(path, "wxe");

    if (file == NULL) {
        return errno;
    }
    const bool written = fputs(text, file) >= 0;
    if (fclose(file) == 0 && written) {
        return 0;
    }
    const int problem = errno != 0 ? errno : EIO;
    (void)unlink(path);
    return problem;
}

int write_dockerfile(const struct deploy_source *source, const struct command *command)
{
    char dockerfile[PATH_MAX];
    char ignorefile[PATH_MAX];

    if (source->is_copy) {
        command_usage("--write-dockerfile requires a local directory: clone the repository first");
    }
    (void)snprintf(dockerfile, sizeof dockerfile, "%s/Dockerfile", source->path);
    (void)snprintf(ignorefile, sizeof ignorefile, "%s/Dockerfile.dockerignore", source->path);
    char *patterns = list_patterns(&source->context);
    int problem = create(ignorefile, patterns);
    free(patterns);
    if (problem != 0) {
        command_usage("cannot create %.200s: %s", ignorefile, strerror(problem));
    }
    problem = create(dockerfile, source->generated);
    if (problem != 0) {
        (void)unlink(ignorefile);
        command_usage("cannot create %.200s: %s", dockerfile, strerror(problem));
    }
    command_say(command, "later deploys build this Dockerfile, which gets environment variables "
                         "and registry settings only from --build-arg or [build.args]");
    if (command->json) {
        command_put_json(
            json_pack("{s:s,s:s}", "dockerfile", dockerfile, "ignorefile", ignorefile));
    } else {
        command_put_line("wrote", dockerfile);
        command_put_line("wrote", ignorefile);
    }
    return EXIT_DONE;
}
