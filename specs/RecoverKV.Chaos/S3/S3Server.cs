using System.Diagnostics;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using RecoverKV.Testing;

namespace RecoverKV.Chaos.S3;

/// <summary>SeaweedFS on loopback, with one bucket, or MinIO if RECOVERKV_SPEC_MINIO names its program. Both check
/// signatures. It starts with its first use.</summary>
public sealed class S3Server : IDisposable
{
    public const string Bucket = "backups", AccessKey = "SPECACCESSKEY", SecretKey = "spec-secret-key-0123";
    public const string Credentials = $"[default]\naws_access_key_id={AccessKey}\naws_secret_access_key={SecretKey}\n";

    private readonly string _folder = Directory.CreateTempSubdirectory("recoverkv-s3-").FullName;
    private Process? _process;

    public Task<int> Port => field ??= StartAsync();

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.WaitForExit();
        _process?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<int> StartAsync()
    {
        var port = Ports.Next(8);
        var start = Environment.GetEnvironmentVariable("RECOVERKV_SPEC_MINIO") is { } minio
            ? Minio(minio, port)
            : Seaweed(port);
        (start.RedirectStandardOutput, start.RedirectStandardError, start.WorkingDirectory) =
            (true, true, _folder);
        _process = Process.Start(start)!;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        using var client = new AmazonS3Client(new BasicAWSCredentials(AccessKey, SecretKey), new AmazonS3Config
        {
            ServiceURL = $"http://127.0.0.1:{port}",
            AuthenticationRegion = "us-east-1",
            ForcePathStyle = true,
            MaxErrorRetry = 0,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
        });
        await UntilAsync(() => client.PutBucketAsync(Bucket));
        await UntilAsync(() => client.PutObjectAsync(
            new PutObjectRequest { BucketName = Bucket, Key = "ready", ContentBody = "x", UseChunkEncoding = false }));
        return port;

        static Task UntilAsync(Func<Task> call) => Poll.UntilAsync(
            () => call().ContinueWith(done => done.Exception, TaskScheduler.Default), e => e is null);
    }

    private ProcessStartInfo Seaweed(int port)
    {
        File.WriteAllText(Path.Combine(_folder, "s3.json"), $$"""
            {"identities": [{"name": "spec", "actions": ["Admin", "Read", "Write", "List"],
              "credentials": [{"accessKey": "{{AccessKey}}", "secretKey": "{{SecretKey}}"}]}]}
            """);
        return new ProcessStartInfo("weed",
        [
            $"-logdir={_folder}", "server", $"-dir={_folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
            "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=256", "-volume.max=32",
            "-s3", "-s3.config=s3.json", "-s3.ip.bind=127.0.0.1", "-s3.port.iceberg=0",
            .. new[] { "s3", "master", "volume", "filer" }.SelectMany(
                (part, i) => new[] { $"-{part}.port={port + 2 * i}", $"-{part}.port.grpc={port + 2 * i + 1}" }),
        ]);
    }

    private ProcessStartInfo Minio(string program, int port) => new(
        program, ["server", Path.Combine(_folder, "data"), "--address", $"127.0.0.1:{port}", "--certs-dir", _folder])
    {
        Environment =
        {
            ["MINIO_ROOT_USER"] = AccessKey, ["MINIO_ROOT_PASSWORD"] = SecretKey, ["MINIO_UPDATE"] = "off",
            ["MINIO_BROWSER"] = "off", ["MINIO_CALLHOME_ENABLE"] = "off",
        },
    };
}
