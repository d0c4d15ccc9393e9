<?php
// Writes through Predis's Sentinel mode until another node answers. Prints each node's port.
// PHP warns about a reset TLS connection, which Predis then handles.
error_reporting(E_ALL & ~E_DEPRECATED & ~E_WARNING & ~E_NOTICE);
require 'Predis/autoload.php';

$parameters = ['scheme' => 'tls', 'ssl' => ['cafile' => getenv('CA')], 'password' => getenv('TOKEN')];
// Predis 1 drops the password of a sentinel that is not given as a connection.
$factory = new Predis\Connection\Factory();
$connect = fn ($port) => $factory->create(['host' => '127.0.0.1', 'port' => $port] + $parameters);
$client = new Predis\Client(
    array_map($connect, array_slice($argv, 1)),
    ['replication' => 'sentinel', 'service' => 'shop', 'parameters' => $parameters],
);

$seen = [];
while (count($seen) < 2) {
    $client->get('app/predis');
    $client->incr('app/predis');
    $port = $client->getConnection()->getCurrent()->getParameters()->port;
    if (!isset($seen[$port])) echo $seen[$port] = $port, "\n";
    usleep(50000);
}
