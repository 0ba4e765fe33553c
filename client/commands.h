/*
 * commands - the commands of flyrpc, in the order of --help. A row has the fields of struct
 * command_entry. flyrpc.c includes this file twice: to declare the functions, and for its table.
 * The short help describes the commands of the first group, and only names the others.
 */

HEADING("Common commands:")
COMMAND("deploy", command_deploy, "Deploy a directory, git repository or image as an app", "./shop")
COMMAND("apps", command_apps, "List, show, share or destroy apps", NULL)
COMMAND("status", command_status, "Show the state of an app or a VM", "shop")
COMMAND("logs", command_logs, "Show the output of an app or a VM", "web --follow")
COMMAND("exec", command_exec, "Run a program or a shell in an app or a VM",
        "web -- tar x -C /data <files.tar")
COMMAND("secrets", command_secrets, "Manage an app's secret environment variables", NULL)
COMMAND("domains", command_domains, "Manage an app's domains and their HTTPS certificates", NULL)
COMMAND("scale", command_scale, "Change the number or size of an app's replicas",
        "shop 3 --memory 512MB")
COMMAND("rollback", command_rollback, "Roll an app back to an earlier release", "shop")
COMMAND("add", command_add, "Add a PostgreSQL, MariaDB or Redis database to an app",
        "postgres --to shop")
COMMAND("protect", command_protect, "Make an app survive the loss of a host", "shop")
COMMAND("backup", command_backup, "Back up and restore volumes, apps or the whole cluster", NULL)
COMMAND("machines", command_machines, "List, add, remove or upgrade machines", "--region SIN")
COMMAND("regions", command_regions, "List regions with their machines and free capacity", NULL)
COMMAND("launch", command_launch, "Launch a VM (a container) and run a program in it",
        "--region SIN --memory 6 --cores 4 -- sleep 60")
COMMAND("watch", command_watch, "Stream cluster events", "--for name=web")

HEADING("Apps:")
COMMAND("ps", command_ps, "List the replicas of an app", "shop")
COMMAND("releases", command_releases, "List the releases of an app", "shop")
COMMAND("env", command_env, "Manage an app's persistent environment variables", NULL)
COMMAND("open", command_open, "Show and open the URL of an app or a VM", "web")
COMMAND("stats", command_stats, "Show the CPU, memory, process and disk usage of VMs", NULL)
COMMAND("run", command_run, "Run a one-off program with an app's files", "shop -- ./migrate")
COMMAND("cp", command_cp, "Copy files to or from an app or a VM", "logo.png shop:/uploads")
COMMAND("proxy", command_proxy, "Forward a local port to an app or a VM", "shop/db 5432")
COMMAND("stop", command_stop, "Stop an app, or the program in a VM", "web")
COMMAND("start", command_start, "Start an app, or the program in a VM", "web")
COMMAND("restart", command_restart, "Restart an app, or the program in a VM", "web")
COMMAND("follow", command_follow, "Show or stop the git branch that an app follows", NULL)

HEADING("Data:")
COMMAND("volume", command_volume, "Manage persistent volumes and their snapshots", NULL)
COMMAND("database", command_database, "Update or upgrade a database, or change its password", NULL)
COMMAND("trash", command_trash, "Restore deleted volumes, apps and files", NULL)
COMMAND("images", command_images, "List cached images, or remove unused images", NULL)
COMMAND("work", command_work, "Manage job queues and run workers", NULL)

HEADING("VMs:")
COMMAND("list", command_list, "List VMs", "--region SIN")
COMMAND("ls", command_list, NULL, NULL)
COMMAND("destroy", command_destroy, "Permanently destroy a VM; for an app, use 'apps destroy'",
        "web")
COMMAND("cancel", command_cancel, "Cancel a launch whose outcome is unknown", "order-17")
COMMAND("candidates", command_candidates, "List machines that probably have capacity for a VM",
        "--region SIN --memory 6 --cores 4")
COMMAND("place", command_place_vm, "Preview where a launch would go, and how many VMs fit",
        "--region SIN --memory 6 --cores 4")
COMMAND("why", command_why, "Explain why machines cannot take a VM",
        "--region SIN --memory 600 --cores 4")
COMMAND("quota", command_quota, "Manage per-user resource limits", NULL)

HEADING("Monitoring:")
COMMAND("top", command_top, "Show a live view of regions, machines and members", NULL)
COMMAND("dash", command_dash, "Show the address of the dashboard", "--open")
COMMAND("history", command_history, "List past events and who caused them", "--since 24h")
COMMAND("trace", command_trace, "Show the calls that a request caused on each node", "web")
COMMAND("notify", command_notify, "Manage the webhook that hears of failures and recoveries", NULL)
COMMAND("rpc", command_rpc, "List, describe and call RPC methods; show metrics and health", NULL)
COMMAND("version", command_version, "Show the versions of flyrpc and the edge", NULL)

HEADING("Cluster:")
COMMAND("doctor", command_doctor, "Check the cluster for problems and suggest fixes", NULL)
COMMAND("region", command_region_change, "Add a custom region", NULL)
COMMAND("members", command_members, "List the nodes of the cluster", NULL)
COMMAND("store", command_replicas, "Show the etcd members, and which nodes may fail", NULL)
COMMAND("replicas", command_replicas, NULL, NULL)
COMMAND("slice", command_slice, "List, move or forget slices (shards of cluster state)", NULL)
COMMAND("cordon", command_cordon, "Stop placing new VMs on a node or machine", "beta")
COMMAND("uncordon", command_uncordon, "Allow new VMs on a node or machine again", "beta")
COMMAND("drain", command_drain, "Cordon a node or machine and move its VMs elsewhere", "beta")
COMMAND("keys", command_keys, "Show, share or rotate the cluster's keys", NULL)

HEADING("Access:")
COMMAND("login", command_login, "Sign in with an invite code", "fly-invite-1.…")
COMMAND("context", command_context, "Manage the clusters that you are signed in to", NULL)
COMMAND("invite", command_invite, "Create a one-time invite code for a user", "ada")
COMMAND("users", command_users, "List the users, with their apps and tokens", NULL)
COMMAND("token", command_token, "Manage access tokens", NULL)
COMMAND("credentials", command_credentials, "Manage logins for private registries and repositories",
        NULL)
COMMAND("join-token", command_join_token, "Manage the tokens that let new nodes join", NULL)
COMMAND("audience", command_audience, "Limit the automatic ports of apps to the LAN", NULL)
