<?php
// Symfony Messenger with its sender at one node and its worker at another. Prints what it observed as
// JSON. With ROLE, it is instead one process of the test in failover.test.ts.
require 'Symfony/Component/Messenger/autoload.php';
require 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';
require 'Symfony/Component/EventDispatcher/autoload.php';
require 'Symfony/Contracts/Service/autoload.php';

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\{Envelope, MessageBus, Worker};
use Symfony\Component\Messenger\Bridge\Redis\Transport\{Connection, RedisTransport};
use Symfony\Component\Messenger\EventListener as Listener;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\DelayStamp;
use Symfony\Contracts\Service\{ServiceLocatorTrait, ServiceProviderInterface};

class Job {
    public function __construct(public string $name) {}
}

function transport(string $dsn, array $options = []): RedisTransport {
    return new RedisTransport(Connection::fromDsn($dsn, $options + ['delete_after_ack' => true]));
}

function locator(object $service): ServiceProviderInterface {
    return new class(['jobs' => fn () => $service]) implements ServiceProviderInterface {
        use ServiceLocatorTrait;
    };
}

function work(RedisTransport $jobs, callable $handler, array $listeners = []): void {
    $events = new EventDispatcher();
    foreach ($listeners as $listener) $events->addSubscriber($listener);
    $handlers = new HandleMessageMiddleware(new HandlersLocator([Job::class => [$handler]]));
    (new Worker(['jobs' => $jobs], new MessageBus([$handlers]), $events))->run(['sleep' => 20_000]);
}

function observe(string $name, string $workerUrl, string $clientUrl): array {
    $client = transport("$clientUrl/$name-jobs");
    $dueAt = microtime(true) + 0.499;
    $client->send(new Envelope(new Job('delayed'), [new DelayStamp(500)]));
    foreach (['Zoë', 'flaky', 'hopeless'] as $job) $client->send(new Envelope(new Job($job)));

    $seen = [];
    $handle = function (Job $job) use (&$seen, $dueAt) {
        $attempt = $seen['attempts'][$job->name] = ($seen['attempts'][$job->name] ?? 0) + 1;
        if ($job->name === 'delayed') $seen['early'] = microtime(true) < $dueAt;
        if ($job->name === 'hopeless') throw new Exception('no luck');
        if ($job->name === 'flaky' && $attempt === 1) throw new Exception('not yet');
    };
    [$jobs, $failed] = [transport("$workerUrl/$name-jobs"), transport("$workerUrl/$name-failed")];
    $retries = new MultiplierRetryStrategy(2, 50);
    work($jobs, $handle, [
        new Listener\SendFailedMessageForRetryListener(locator($jobs), locator($retries)),
        new Listener\SendFailedMessageToFailureTransportListener(locator($failed)),
        new Listener\StopWorkerOnMessageLimitListener(7),
    ]);
    return $seen + ['failed' => $failed->get()[0]->getMessage()->name, 'left' => $client->get()];
}

function play(string $role, string $url): void {
    $options = $role === 'rescue' ? ['redeliver_timeout' => 1, 'claim_interval' => 100] : [];
    $jobs = transport("$url/jobs/workers/" . getmypid(), $options);
    for ($number = 0; $role === 'send'; $number++) {
        $jobs->send(new Envelope(new Job("$number")));
        echo "$number\n";
        usleep(20_000);
    }
    work($jobs, function (Job $job) use ($role) {
        echo "$job->name\n";
        if ($role === 'hold') sleep(600);
    });
}

if (getenv('ROLE')) play(getenv('ROLE'), $argv[1]);
else echo json_encode(observe(...array_slice($argv, 1)));
