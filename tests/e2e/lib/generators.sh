# generators.sh - the output of frameworks' own generators in $downloads/apps, with caches of their packages. npm and
# micromamba download them before the script loses its network, so this file comes before isolated.sh.
# shellcheck shell=bash disable=SC2034,SC2154
downloads=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)/build/generators
offline=(--env PIP_NO_INDEX=1 --env PIP_FIND_LINKS=/usr/local/src/wheels)

# Makes a wheel of each package that micromamba has installed.
pack_wheels() {
    "$downloads/scratch/conda/bin/python" -I - "$downloads/caches/wheels" <<'PYTHON'
import importlib.metadata, sys, zipfile
for package in importlib.metadata.distributions():
    with zipfile.ZipFile(f"{sys.argv[1]}/{package.name.replace('-', '_')}-{package.version}-py3-none-any.whl", "w") as wheel:
        for file in package.files or []:
            if ".." not in file.parts and file.suffix != ".pyc" and file.locate().exists():
                wheel.write(file.locate(), file)
PYTHON
}

generate() (
    set -e
    mkdir -p "${downloads%/*}"
    exec 9>"$downloads.lock" && flock 9 # scripts run at the same time
    ! cmp -s "${BASH_SOURCE[0]}" "$downloads/complete" || exit 0
    rm -rf "$downloads"
    mkdir -p "$downloads"/{apps,caches/wheels}
    cd "$downloads/apps"
    export npm_config_cache=$downloads/caches/npm npm_config_yes=true npm_config_audit=false
    micromamba create -q -y -p "$downloads/scratch/conda" --override-channels -c conda-forge --no-pyc \
        "python=$(/usr/bin/python3 -c 'import sys; print(*sys.version_info[:2], sep=".")')" django=5.2 gunicorn=23.0.0 \
        whitenoise flask fastapi-core uvicorn python-multipart wsproto
    ../scratch/conda/bin/python -B -m django startproject library
    pack_wheels
    npx create-vite@7 vite --template react
    npx sv@0.9 create svelte --template minimal --types ts --no-add-ons --no-install
    npx express-generator@4 express
    cp -r vite svelte express ../scratch
    for name in vite svelte express; do (cd "../scratch/$name" && npm install); done
    (cd ../scratch/express && npm install ws@8)
    (cd ../scratch/svelte && GCP_BUILDPACKS=1 npm run build) # which downloads the adapter for Node.js
    rm -r ../scratch "$npm_config_cache/_npx"
    chmod -R a+rX ../caches
    cp "$downloads/../../tests/e2e/lib/generators.sh" ../complete
)
if [ -z "${FLY_ISOLATED+known}" ]; then
    generate >&2 </dev/null
fi

# After lib.sh: lets builds use the caches. A Python app also needs the options in `offline`.
use_generator_caches() {
    needs python3:pip node npm
    [ -e "$downloads/complete" ] || skip "needs Node.js 26, micromamba, and their registries"
    mkdir -p "$tmp/usr/local/sbin"
    cat >"$tmp/usr/local/sbin/npm" <<SH
#!/bin/sh
[ -z "\$npm_config_cache" ] || [ -e "\$npm_config_cache" ] || cp -r /usr/local/src/npm "\$npm_config_cache"
npm_config_offline=true exec $(command -v npm) "\$@"
SH
    cp -r "$downloads/caches" "$tmp/usr/local/src"
    chmod -R a+rx "$tmp/usr"
    mount -t overlay usr -o "lowerdir=$tmp/usr:/usr" /usr || fail "cannot add the caches to /usr, which builds see"
    export XDG_CACHE_HOME=$tmp/cache
}
