# frozen_string_literal: true

# Copies the standard library and the bundled gems to /out.
require 'fileutils'
require_relative 'standard'

#: (String, String, String) -> void
def copy(source, pattern, target)
  Dir.glob(pattern, base: source).grep_v(Installer::Standard::UNUSED).each do |name|
    next unless File.file?("#{source}/#{name}")

    FileUtils.mkdir_p(File.dirname("#{target}/#{name}"))
    File.binwrite("#{target}/#{name}", File.binread("#{source}/#{name}"))
  end
end

copy(RbConfig::CONFIG['rubylibdir'], '**/*', '/out/standard')
copy(RbConfig::CONFIG['archdir'], '*.rb', '/out/standard')

bundled = Installer::Standard.bundled.map(&:full_name)
copy("#{Gem.default_dir}/gems", "{#{bundled.join(',')}}/{lib,exe}/**/*", '/out/bundled')
