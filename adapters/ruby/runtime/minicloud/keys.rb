# frozen_string_literal: true

module Minicloud
  # The table with the settings of another tool. `host/keys` describes its format.
  class Keys
    #: (String, ?String) -> void
    def initialize(tool, table = '')
      @tool = tool
      heading = nil
      @entries = table.lines.grep_v(/\A#/).flat_map do |line|
        next line.split.map { [_1, *heading] } unless line.start_with?('[')

        heading = line.match(/\A\[(\w+)\](.*)/).captures.map(&:strip)
        []
      end
    end

    # Ends the program, unless the key is honoured, harmless or accepted by the user.
    #: (String) -> void
    def check(key)
      _, kind, remedy = @entries.find { |(listed)| File.fnmatch?(listed, key) }
      refuse(key, key, remedy || 'remove it') unless %w[honoured harmless].include?(kind)
    end

    # Ends the program, unless the user has accepted the key. `written` is its use.
    #: (String, String, String) -> void
    def refuse(key, written, remedy)
      name = "#{@tool}:#{key}"
      return if ENV.fetch('MINICLOUD_SKIP', '').split(',').map(&:strip).include?(name)

      abort "'#{written}' of #{@tool} is not supported: #{remedy}; to run without it, add '#{name}' to 'skip'"
    end
  end
end
