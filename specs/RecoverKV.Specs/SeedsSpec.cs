namespace RecoverKV.Specs;

/// <summary>The generated cases of this project are reproducible too.</summary>
public sealed class SeedsSpec
{
    [Fact]
    public void No_spec_samples_with_CsCheck_itself_or_uses_an_unseeded_Random() =>
        SamplingSpec.AssertSeeded(typeof(SeedsSpec).Assembly);
}
