#include "client/source/dockerfile/build_args.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_"

bool build_arg_fits_environment(const char *name)
{
    /* These name paths, users and modes. */
    static const char *const reserved[] = {"BASH*",
                                           "EUID",
                                           "GROUPS",
                                           "IFS",
                                           "LINENO",
                                           "OPTIND",
                                           "PPID",
                                           "PWD",
                                           "RANDOM",
                                           "SECONDS",
                                           "SHELLOPTS",
                                           "SHLVL",
                                           "UID",
                                           "_*",
                                           "BUILDAH_*",
                                           "BUILDKIT_*",
                                           "BUILDX_*",
                                           "CONTAINERS_*",
                                           "DOCKER_API_VERSION",
                                           "DOCKER_BUILDKIT",
                                           "DOCKER_CERT_PATH",
                                           "DOCKER_CONFIG",
                                           "DOCKER_CONTEXT",
                                           "DOCKER_HOST",
                                           "DOCKER_TLS*",
                                           "GODEBUG",
                                           "HOME",
                                           "LD_*",
                                           "PATH",
                                           "REGISTRY_AUTH_FILE",
                                           "SSL_CERT_DIR",
                                           "SSL_CERT_FILE",
                                           "STORAGE_DRIVER",
                                           "STORAGE_OPTS",
                                           "TMPDIR",
                                           "USER",
                                           "XDG_*"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(reserved); i++) {
        if (fnmatch(reserved[i], name, 0) == 0) {
            return false;
        }
    }
    return strspn(name, LETTERS) > 0 && name[strspn(name, LETTERS "0123456789")] == '\0';
}

/* The files of a cloned repository must not choose the environment of a program on this machine. */
bool build_arg_is_exported(const struct dockerfile_build *build, const char *name)
{
    return !build->cloned && build_arg_fits_environment(name);
}

json_t *build_args_environment(const struct dockerfile_build *build)
{
    json_t *words = json_array();
    const char *name = NULL;
    const json_t *value = NULL;

    for (char **at = environ; *at != NULL; at++) {
        char *own = strndup(*at, strcspn(*at, "="));
        FLY_CHECK(own != NULL);
        if (!json_is_string(json_object_get(build->args, own)) ||
            !build_arg_is_exported(build, own)) {
            (void)json_array_append_new(words, json_string_nocheck(*at));
        }
        free(own);
    }
    json_object_foreach(build->args, name, value)
    {
        if (json_is_string(value) && build_arg_is_exported(build, name)) {
            (void)json_array_append_new(words,
                                        json_sprintf("%s=%s", name, json_string_value(value)));
        }
    }
    return words;
}
