/* recipe_languages - the builds of Ruby, Rust, Java, Bun, Deno, Hugo and Jekyll. */
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/runtime/recipe_parts.h"
#include "proto/base/check.h"

static bool has(const struct recipe *r, const char *name)
{
    return app_has(r->folder, name);
}

static bool is_given(const struct recipe *r, const char *name)
{
    return has(r, name) && !ignore_excludes(r->ignore, name);
}

/* --- Ruby --- */

static bool gemfile_reads_files(const struct recipe *r)
{
    static const char *const signs[] = {"path", "gemspec", "eval", "require_relative", "File."};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        if (detect_contains(r->folder, "Gemfile", signs[i])) {
            return true;
        }
    }
    return has(r, "vendor/cache");
}

static void ruby_base(const struct recipe *r, FILE *out)
{
    (void)r;
    (void)fputs("ENV RACK_ENV=production RAILS_ENV=production BUNDLE_WITHOUT=development:test \\\n"
                "    RAILS_LOG_TO_STDOUT=1 RAILS_SERVE_STATIC_FILES=1\n",
                out);
}

/* Bundler may complete the lock file, and the copy of the app's files then undoes that. */
static void gems_early(const struct recipe *r, FILE *out)
{
    static const char *const names[] = {"Gemfile", "Gemfile.lock", ".ruby-version",
                                        ".tool-versions", NULL};

    if (has(r, "Gemfile") && !gemfile_reads_files(r)) {
        recipe_copy_files(r, out, names);
        recipe_run(out, "bundle install");
    }
}

static void ruby_install(const struct recipe *r, FILE *out)
{
    recipe_run(out, has(r, "Gemfile") ? "bundle check || bundle install" : "gem install puma rack");
    if (language_lacks_puma(r->app, r->folder)) {
        recipe_run(out, "bundle info puma >/dev/null 2>&1 || bundle add puma");
    }
}

static void ruby_build(const struct recipe *r, FILE *out)
{
    const char *gems = has(r, "Gemfile.lock") ? "Gemfile.lock" : "Gemfile";

    if (has(r, "config/application.rb") && has(r, "app/assets") &&
        (detect_contains(r->folder, gems, "sprockets") ||
         detect_contains(r->folder, gems, "propshaft"))) {
        recipe_run(out, "SECRET_KEY_BASE=only-for-the-build bundle exec rake assets:precompile");
    }
    recipe_run(out, "mkdir -p tmp/pids");
}

static void ruby_finish(const struct recipe *r, FILE *out)
{
    (void)r;
    (void)fputs("COPY --from=build /usr/local/bundle /usr/local/bundle\n", out);
}

static void jekyll_base(const struct recipe *r, FILE *out)
{
    (void)r;
    (void)fputs("ENV JEKYLL_ENV=production PAGES_REPO_NWO=site/site\n", out);
}

/* A site without a Gemfile was written for GitHub Pages. */
static void jekyll_install(const struct recipe *r, FILE *out)
{
    recipe_run(out, has(r, "Gemfile")
                        ? "bundle check || bundle install"
                        : "printf '%s\\n' 'source \"https://rubygems.org\"' "
                          "'gem \"github-pages\", group: :jekyll_plugins' >Gemfile && "
                          "bundle install");
}

#define JEKYLL_BUILD(options)                                                                      \
    "bundle exec jekyll build" options " --baseurl '' --destination /site && "                     \
    "rm -f /site/Dockerfile* /site/Gemfile*"
#define JEKYLL_EMPTY_URL "echo 'url: \"\"' >/data/url.yml && "

/* GitHub's plugin gives a site without `url` an address at github.com. */
static bool jekyll_needs_url(const struct recipe *r)
{
    const bool has_plugin = !has(r, "Gemfile") ||
                            detect_contains(r->folder, "Gemfile", "github-pages") ||
                            detect_contains(r->folder, "Gemfile", "github-metadata");

    return has_plugin && !has(r, "_config.yaml") && !has(r, "_config.toml") &&
           !detect_contains(r->folder, "_config.yml", "\nurl: \"") &&
           !detect_contains(r->folder, "_config.yml", "\nurl: '") &&
           !detect_contains(r->folder, "_config.yml", "\nurl: http");
}

static void jekyll_build(const struct recipe *r, FILE *out)
{
    if (!jekyll_needs_url(r)) {
        recipe_run(out, JEKYLL_BUILD(""));
    } else if (has(r, "_config.yml")) { /* the later file takes precedence */
        recipe_run(out, JEKYLL_EMPTY_URL JEKYLL_BUILD(" --config /data/url.yml,_config.yml"));
    } else {
        recipe_run(out, JEKYLL_EMPTY_URL JEKYLL_BUILD(" --config /data/url.yml"));
    }
}

/* --- Rust --- */

static void rust_build(const struct recipe *r, FILE *out)
{
    (void)fprintf(out, "RUN cargo build --release%s --target-dir /data/target\n",
                  is_given(r, "Cargo.lock") ? " --locked" : "");
    recipe_run(out, "mkdir -p target/release && find /data/target/release -maxdepth 1 -type f "
                    "-executable -exec cp {} target/release \\;");
}

/* It has the libraries of the image that builds. */
static void rust_runner(const struct recipe *r, FILE *out)
{
    (void)fputs(app_runs(r->app, "cargo") ? "base" : "docker.io/library/buildpack-deps:trixie",
                out);
}

/* --- Java --- */

static void java_builder(const struct recipe *r, FILE *out)
{
    (void)fprintf(out,
                  has(r, "pom.xml") ? "docker.io/library/maven:3-eclipse-temurin-%s"
                  : is_given(r, "gradle/wrapper/gradle-wrapper.jar")
                      ? "docker.io/library/eclipse-temurin:%s-jdk"
                      : "docker.io/library/gradle:jdk%s",
                  r->tags[APP_JAVA]);
}

/* The largest archive with a main class is the one that includes the dependencies. */
static const char link_jar[] =
    "for jar in $(ls target/quarkus-app/quarkus-run.jar build/quarkus-app/quarkus-run.jar; "
    "ls -S target/*.[jw]ar build/libs/*.[jw]ar; ls -S */target/*.[jw]ar */build/libs/*.[jw]ar); do "
    "(cd /data && rm -rf META-INF && jar xf \"/app/$jar\" META-INF/MANIFEST.MF && "
    "grep -q ^Main-Class: META-INF/MANIFEST.MF) && ln -s \"../$jar\" " APP_JAR " && break; "
    "done 2>/dev/null; [ -e " APP_JAR " ] || { echo 'the build made no jar with a main class: "
    "add a Procfile with a line such as web: java -cp target/app.jar Main' >&2; exit 1; }";

static void java_build(const struct recipe *r, FILE *out)
{
    recipe_run(out, has(r, "pom.xml") ? "mvn --batch-mode -DskipTests package"
                    : is_given(r, "gradle/wrapper/gradle-wrapper.jar")
                        ? "bash gradlew --no-daemon assemble"
                        : "gradle --no-daemon assemble");
    if (strstr(r->app->start, APP_JAR) != NULL) {
        recipe_run(out, link_jar);
    }
}

static void java_runner(const struct recipe *r, FILE *out)
{
    (void)fprintf(out, "%s%s%s", runtimes[APP_JAVA].before, r->tags[APP_JAVA],
                  runtimes[APP_JAVA].after);
}

/* --- Bun and Deno --- */

static void bun_install(const struct recipe *r, FILE *out)
{
    recipe_run(out, is_given(r, "bun.lock") || is_given(r, "bun.lockb")
                        ? "bun install --frozen-lockfile"
                        : "bun install");
}

static const char *deno_config(const struct recipe *r)
{
    return has(r, "deno.json") ? "deno.json" : "deno.jsonc";
}

static void deno_build(const struct recipe *r, FILE *out)
{
    const char *entry = strrchr(r->app->start, ' ');
    char word[APP_WORD_SIZE];

    recipe_run(out, "deno install");
    if (detect_contains(r->folder, deno_config(r), "\"build\":")) {
        recipe_run(out, "deno task build");
    }
    if (entry != NULL && strchr(entry, '.') != NULL && strpbrk(entry, "\r\n") == NULL &&
        has(r, entry + 1) && detect_quote(entry + 1, word, sizeof word)) {
        (void)fprintf(out, "RUN deno install --entrypoint %s\n", word);
    }
}

static void deno_finish(const struct recipe *r, FILE *out)
{
    (void)r;
    (void)fputs("COPY --from=build /deno-dir /deno-dir\n", out);
}

/* --- Hugo --- */

static void hugo_base(const struct recipe *r, FILE *out)
{
    (void)r;
    (void)fputs("USER root\n", out);
}

/* The build gets no .git directory. */
static void hugo_build(const struct recipe *r, FILE *out)
{
    if (has(r, "package.json")) {
        recipe_run(out, is_given(r, "package-lock.json") ? "npm ci" : "npm install");
    }
    recipe_run(out, "PATH=$PWD/node_modules/.bin:$PATH HUGO_ENABLEGITINFO=false "
                    "hugo --baseURL / --destination /site");
}

const struct recipe_language *recipe_language(enum app_language language)
{
    static const struct recipe_language languages[APP_LANGUAGES] = {
        [APP_RUBY] = {.base = ruby_base,
                      .early = gems_early,
                      .install = ruby_install,
                      .build = ruby_build,
                      .finish = ruby_finish},
        [APP_JEKYLL] = {.base = jekyll_base,
                        .early = gems_early,
                        .install = jekyll_install,
                        .build = jekyll_build},
        [APP_RUST] = {.build = rust_build, .runner = rust_runner},
        [APP_JAVA] = {.builder = java_builder, .build = java_build, .runner = java_runner},
        [APP_BUN] = {.install = bun_install},
        [APP_DENO] = {.build = deno_build, .finish = deno_finish},
        [APP_HUGO] = {.base = hugo_base, .build = hugo_build}};

    return language == APP_PHP ? &recipe_php : &languages[language];
}
