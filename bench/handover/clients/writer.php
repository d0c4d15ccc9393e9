<?php
// The writers for phpredis and Predis. The arguments are a library and the ports; see ../writers.ts.
$library = $argv[1];
$seeds = array_map(fn($port) => "127.0.0.1:$port", array_slice($argv, 2));
if ($library === 'predis') {
    require 'Predis/autoload.php';
    $client = new Predis\Client(array_map(fn($seed) => "tcp://$seed", $seeds), ['cluster' => 'redis']);
} else {
    $client = new RedisCluster(null, $seeds);
}

while (true) {
    try {
        // phpredis reports an error reply only by its result.
        if ($client->incr($library) === false) throw new Exception($client->getLastError());
        printf("ok %d\n", microtime(true) * 1000);
    } catch (Exception $error) {
        echo "error {$error->getMessage()}\n";
    }
    usleep(10_000);
}
