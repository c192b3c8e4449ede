using RecoverKV.Chaos;

namespace RecoverKV.Specs.Native;

/// <summary>The check by which a native build fails on a warning that nobody has reviewed.</summary>
public sealed class ReviewedWarningsSpec
{
    [LinuxTheory]
    [InlineData("", null)]
    [InlineData("ILC : Trim analysis warning IL2057: Some.Type.Load(String): Unrecognized", "IL2057 Some.Type.Load")]
    [InlineData("/a.cs(1): AOT analysis warning IL3050: Our.<Run>d__4.MoveNext(): Using", "IL3050 Our.<Run>d__.")]
    [InlineData("  ILC: Method '[Lib]Some.Type.Run()' will always throw because: Missing", "throws Some.Type.Run")]
    public async Task A_further_line_of_the_compiler_fails_it(string line, string? named)
    {
        using var folder = new TemporaryFolder();
        var native = Path.Combine(Repository.Root, "RecoverKV.Host", "Native");
        var reviewed = File.ReadLines($"{native}/warnings.txt").Where(each => each is not ([] or ['#', ..]))
            .Select(each => each.Split(' ', 2)).Select(each => each[0] == "throws"
                ? $"ILC: Method '{each[1]}()' will always throw because"
                : $"ILC : Trim analysis warning {each[0]}: {each[1]}(): text");
        await File.WriteAllLinesAsync(folder.File("log"), reviewed.Append(line));

        var (code, _, error) = await Commands.TryAsync($"{native}/check-warnings.sh", folder.File("log"));

        Assert.Equal(named is null ? 0 : 1, code);
        if (named is not null) Assert.Contains($"new: {named}", error);
    }
}
