<?php
// PHP sessions in phpredis, with locking, at two nodes. Prints what it observed as JSON.
// Like a web request, each session_start() opens a new connection.
[, $name, $url, $otherUrl] = $argv;
[$first, $second] = str_replace('redis://', 'tcp://', [$url, $otherUrl]);
ini_set('session.save_handler', 'redis');
ini_set('session.use_cookies', '0');
ini_set('session.cache_limiter', '');
ini_set('redis.session.locking_enabled', '1');
ini_set('redis.session.lock_expire', '600');
ini_set('redis.session.lock_retries', '-1');

function start(string $path, string $id): void {
    session_save_path($path);
    session_id($id);
    session_start();
}

function user(string $path, string $id): ?string {
    start($path, $id);
    $user = $_SESSION['user'] ?? null;
    session_abort();
    return $user;
}

function countVisits(string $path, string $id): void {
    for ($visit = 0; $visit < 10; $visit++) {
        start($path, $id);
        $_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1;
        session_write_close();
    }
}

// Without the lock, the two processes would overwrite each other's visits.
$child = pcntl_fork();
countVisits($child === 0 ? $first : $second, $name);
if ($child === 0) exit;
pcntl_wait($status);

$redis = new Redis();
$redis->connect(parse_url($url, PHP_URL_HOST), parse_url($url, PHP_URL_PORT));
$key = "PHPREDIS_SESSION:$name";
start($second, $name);
$seen = ['visits' => $_SESSION['visits'], 'locked' => [$redis->exists("{$key}_LOCK")]];
session_write_close();
$seen['locked'][] = $redis->exists("{$key}_LOCK");
$seen['expires'] = $redis->ttl($key) > 0;

$seen += ['logins' => 0, 'logouts' => 0];
for ($round = 0; $round < 20; $round++) {
    $id = "$name-$round";
    start($first, $id);
    $_SESSION['user'] = 'Zoë';
    session_write_close();
    if (user($second, $id) === 'Zoë') $seen['logins']++;
    start($first, $id);
    session_destroy();
    if (user($second, $id) === null) $seen['logouts']++;
}
echo json_encode($seen);
