using RecoverKV.Chaos;

namespace RecoverKV.Specs.Release;

/// <summary>No package needs a newer glibc than the manual states.</summary>
public sealed class GlibcSpec : IAsyncLifetime, IDisposable
{
    private const string Remedy = "apt-get install gcc libc6-dev";

    private readonly TemporaryFolder _folder = new();

    private string Bin => _folder.File("bin");

    public async Task InitializeAsync()
    {
        foreach (var file in (string[])["packaging/build.sh", "packaging/check-glibc.sh", "docs/operate/deploy.md"])
            await Commands.RunAsync("install", "-D", Path.Combine(Repository.Root, file), _folder.File(file));
        Directory.CreateDirectory(Bin);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _folder.Dispose();

    [ProgramFact("cc", Remedy)]
    public async Task The_check_prints_the_newest_version_that_a_file_needs()
    {
        await File.WriteAllTextAsync(Path.Combine(Bin, "LICENSE"), "text");
        Assert.Equal((0, "", ""), await CheckAsync());

        await LinkAsync("recoverkv", "2.4");
        await LinkAsync("libe_sqlite3.so", "2.34");

        Assert.Equal((0, "2.34\n", ""), await CheckAsync());
    }

    [ProgramFact("cc", Remedy)]
    public async Task It_names_each_library_that_needs_a_newer_one()
    {
        await LinkAsync("recoverkv", "2.34");
        await LinkAsync("liba.so", "2.35");
        await LinkAsync("libb.so", "ABI_DT_RELR");

        var (code, _, error) = await CheckAsync();

        Assert.Equal(1, code);
        Assert.Matches("^liba.so needs glibc 2.35, .* states 2.34.\nlibb.so needs glibc ABI_DT_RELR, .*\nBuild", error);
    }

    [ProgramFact("cc", Remedy)]
    public async Task It_takes_the_limit_from_the_manual()
    {
        await LinkAsync("recoverkv", "2.38");

        await File.WriteAllTextAsync(_folder.File("docs/operate/deploy.md"), "Linux with glibc 2.38 or later\n");
        Assert.Equal((0, "2.38\n", ""), await CheckAsync());

        await File.WriteAllTextAsync(_folder.File("docs/operate/deploy.md"), "Linux\n");
        Assert.Equal(2, (await CheckAsync()).Code);
    }

    [ProgramFact("cc", Remedy)]
    public async Task The_build_packs_no_program_that_needs_a_newer_one()
    {
        await LinkAsync("recoverkv", "2.38");
        await WriteScriptAsync("packaging/publish.sh", $"mkdir -p $1 && cp {Bin}/* $1 && touch $1/recoverkv.dbg");
        await WriteScriptAsync("dotnet", "echo 1.0.0");

        var (code, output, error) = await Commands.TryAsync(
            "env", $"PATH={_folder.Path}:{Environment.GetEnvironmentVariable("PATH")}", "RUNTIME_PATCH=10.0.0",
            _folder.File("packaging/build.sh"), _folder.File("packages"), "linux-x64");

        Assert.Equal(1, code);
        Assert.StartsWith("recoverkv needs glibc 2.38", error);
        Assert.DoesNotContain("Packing the recoverkv tool", output);
    }

    private Task<(int Code, string Output, string Error)> CheckAsync() =>
        Commands.TryAsync(_folder.File("packaging/check-glibc.sh"), Bin);

    // Links a file against a stand-in for glibc, whose only symbol has this version.
    private async Task LinkAsync(string name, string version)
    {
        var (map, libc, user) = (_folder.File("libc.map"), _folder.File("libc.c"), _folder.File("user.c"));
        await File.WriteAllTextAsync(map, $"GLIBC_{version} {{ global: feature; }};");
        await File.WriteAllTextAsync(libc, "void feature(void) {}");
        await File.WriteAllTextAsync(user, "void feature(void); void use(void) { feature(); }");
        string[] link = ["cc", "-shared", "-fPIC", "-nostdlib", "-o"];
        await Commands.RunAsync([.. link, $"{libc}.so", libc, $"-Wl,--version-script={map}"]);
        await Commands.RunAsync([.. link, Path.Combine(Bin, name), user, $"{libc}.so"]);
    }

    // A file that this process has written could still be open in a child that another spec is starting.
    private async Task WriteScriptAsync(string name, string line)
    {
        await File.WriteAllTextAsync(_folder.File("script"), $"#!/bin/sh\n{line}\n");
        await Commands.RunAsync("install", _folder.File("script"), _folder.File(name));
    }
}
