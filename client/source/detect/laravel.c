#include "client/source/detect/laravel.h"

#include "client/source/detect/detect.h"

bool laravel_is_project(const char *directory)
{
    return detect_contains(directory, "artisan", "Illuminate");
}

bool laravel_env_has_key(const char *directory)
{
    return detect_contains(directory, ".env", "APP_KEY=base64:");
}
