using RecoverKV.Simulation;

namespace RecoverKV.Specs.Simulation;

public sealed class ReportsSpec
{
    [Theory]
    [InlineData("0.2.0+0123456789abcdef0123456789abcdef01234567", "commit `0123456`")]
    [InlineData("0.2.0", "unknown")]
    [InlineData(null, "unknown")]
    public void The_build_is_the_commit_in_the_version(string? version, string build) =>
        Assert.Equal(build, Reports.BuildOf(version));
}
