// Starts a cluster of three nodes and two instances of Fleet. It needs `recoverkv` on the path, and no containers.
var builder = DistributedApplication.CreateBuilder(args);

// The data is in the build's output directory. With the default ports, `recoverkv put` finds this cluster.
var cluster = builder.AddExecutable("cluster", "recoverkv", AppContext.BaseDirectory, "up")
    .WithHttpEndpoint(port: 14061, name: "console", isProxied: false)
    .WithHttpHealthCheck("/readyz", endpointName: "console");
var kv = builder.AddConnectionString("kv", ReferenceExpression.Create($"127.0.0.1:4051,127.0.0.1:4052,127.0.0.1:4053"));

builder.AddProject<Projects.Fleet>("fleet", launchProfileName: null)
    .WithHttpEndpoint(port: 5080)
    .WithHttpHealthCheck("/health")
    .WithReplicas(2)
    .WithReference(kv)
    .WaitFor(cluster);

builder.Build().Run();
